/** Turns a cluster's options into command-line arguments for its child processes. */
import { extname } from 'node:path';
import { argumentsOf, type GivenOptions } from '../../base/arguments/settings';
import { AUDIT_TO_STDOUT } from '../apiserver/audit-options';
import { API_SETTINGS } from '../settings';

/** The settings of the API server `name`. Each of several servers has its own audit log. */
export function apiArguments(
  options: GivenOptions<typeof API_SETTINGS>,
  name: string,
  isOnly: boolean,
): string[] {
  const { auditLogPath: path } = options;
  const isShared = path === undefined || path === AUDIT_TO_STDOUT || isOnly;
  return argumentsOf(
    API_SETTINGS,
    isShared ? options : { ...options, auditLogPath: withName(path, name) },
  );
}

/** `logs/audit.log` as `logs/audit-apiserver-2.log`. */
function withName(file: string, name: string): string {
  const extension = extname(file);
  return `${file.slice(0, file.length - extension.length)}-${name}${extension}`;
}
