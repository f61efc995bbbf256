/** Validates an API server's options and files, without starting anything. */
import { selectPlugins } from '../../apiserver/admission';
import { parseTokenFile, type StaticToken } from '../../apiserver/auth';
import { parseClusterIpRanges } from '../../apiserver/registry';
import { parseEncryptionConfig } from '../../apiserver/storage';
import { parseServiceAddresses } from '../../apiserver/webhook';
import { CommandError } from '../../base/failure';
import type { ApiFeatureOptions, ApiFileOptions } from '../options';
import { loadAuditPolicy } from './audit-log';
import { loadConfigFile } from './config-file';
import { controllersOf } from './selected-controllers';

/** Throws a `CommandError` for an unknown plugin or controller, or an invalid address or range. */
export function checkApiFeatures(options: ApiFeatureOptions): void {
  try {
    selectPlugins(options);
    controllersOf(options);
    parseClusterIpRanges(options.serviceClusterIpRange);
    parseServiceAddresses(options.serviceAddress);
  } catch (error) {
    throw error instanceof RangeError ? new CommandError(error.message) : error;
  }
}

/** Throws a `CommandError` for a file that an API server would reject. */
export function checkApiFiles(options: ApiFileOptions & { readonly tokenFile?: string }): void {
  const { encryptionProviderConfig: file } = options;
  if (file !== undefined) loadConfigFile('encryption configuration', file, parseEncryptionConfig);
  loadAuditPolicy(options);
  loadTokens(options.tokenFile);
}

/** Returns the static tokens; none without a file. */
export function loadTokens(file: string | undefined): readonly StaticToken[] {
  return file === undefined ? [] : loadConfigFile('token file', file, parseTokenFile);
}
