/** Turns a cluster's options into command-line arguments for its child processes. */
import { extname, resolve } from 'node:path';
import { AUDIT_TO_STDOUT } from '../apiserver/audit-options';
import type { EtcdServers } from '../etcd/servers';
import type {
  AccessOptions,
  ApiFeatureOptions,
  ApiFileOptions,
  RetentionOptions,
} from '../options';

/** Quota and compaction arguments of a replica. */
export function retentionArguments(options: RetentionOptions): string[] {
  const progressMs = options.watchProgressNotifyInterval;
  return [
    ...flag('--quota-bytes', options.quotaBytes),
    ...flag('--compaction-keep-revisions', options.compactionKeepRevisions),
    ...(progressMs === undefined
      ? []
      : flag('--watch-progress-notify-interval', `${progressMs}ms`)),
  ];
}

/** Authentication and authorization arguments of an API server. */
export function accessArguments({ authorizationMode, anonymousAuth }: AccessOptions): string[] {
  return ['--authorization-mode', authorizationMode, '--anonymous-auth', String(anonymousAuth)];
}

/** Admission, controller and Service range arguments of an API server. */
export function apiFeatureArguments(options: ApiFeatureOptions): string[] {
  return [
    ...flag('--enable-admission-plugins', options.enableAdmissionPlugins?.join(',')),
    ...flag('--disable-admission-plugins', options.disableAdmissionPlugins?.join(',')),
    ...flag('--controllers', options.controllers?.join(',')),
    ...(options.enableFaults === true ? ['--enable-faults'] : []),
    ...(options.allowUndecodable === true ? ['--allow-undecodable'] : []),
    ...flag('--service-cluster-ip-range', options.serviceClusterIpRange),
    ...flag('--service-address', options.serviceAddress?.join(',')),
  ];
}

/** Storage arguments of an API server that uses an external etcd. */
export function etcdArguments(servers: EtcdServers): string[] {
  return [
    ...flag('--storage', 'etcd'),
    ...flag('--etcd-servers', servers.etcdServers.join(',')),
    ...fileFlag('--etcd-cafile', servers.etcdCafile),
    ...fileFlag('--etcd-certfile', servers.etcdCertfile),
    ...fileFlag('--etcd-keyfile', servers.etcdKeyfile),
  ];
}

/** Encryption and audit arguments of the API server `name`. Each server has its own audit log. */
export function apiFileArguments(options: ApiFileOptions, name: string, isOnly: boolean): string[] {
  const { auditLogPath } = options;
  return [
    ...fileFlag('--encryption-provider-config', options.encryptionProviderConfig),
    ...(auditLogPath === AUDIT_TO_STDOUT
      ? flag('--audit-log-path', auditLogPath)
      : fileFlag('--audit-log-path', isOnly ? auditLogPath : withName(auditLogPath, name))),
    ...fileFlag('--audit-policy-file', options.auditPolicyFile),
    ...flag('--audit-log-maxsize', options.auditLogMaxsize),
    ...flag('--audit-log-maxbackup', options.auditLogMaxbackup),
  ];
}

function flag(name: string, value: string | number | undefined): string[] {
  return value === undefined ? [] : [name, String(value)];
}

function fileFlag(name: string, file: string | undefined): string[] {
  return file === undefined ? [] : [name, resolve(file)];
}

/** `logs/audit.log` as `logs/audit-apiserver-2.log`. */
function withName(file: string | undefined, name: string): string | undefined {
  if (file === undefined) return undefined;
  const extension = extname(file);
  return `${file.slice(0, file.length - extension.length)}-${name}${extension}`;
}
