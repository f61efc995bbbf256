/** Options shared by replicas, API servers and clusters. Each field is named after its CLI flag. */
import type { LogFormat, LogLevel } from '../base/node';

/** Log level and format. */
export interface LogOptions {
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** A replica's storage quota and history retention. */
export interface RetentionOptions {
  readonly quotaBytes?: number;
  readonly compactionKeepRevisions?: number;
  /** In milliseconds. Progress keeps idle watches within the retained history. */
  readonly watchProgressNotifyInterval?: number;
}

/** Authentication and authorization settings of an API server. */
export interface AccessOptions {
  readonly authorizationMode: 'RBAC' | 'AlwaysAllow';
  readonly anonymousAuth: boolean;
}

/** The store's endpoints and client credentials, given directly or by a data directory. */
export interface StoreOptions {
  readonly dataDir: string;
  readonly endpoints?: readonly string[];
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly peerName?: string;
  readonly insecurePlaintext?: boolean;
}

/** A member of a statically configured cluster. */
export interface NamedMember {
  readonly name: string;
  readonly address: string;
  /** Of one that was added later; the ids of the first members follow from their names. */
  readonly memberId?: string;
}

/** Files of an API server, and how much is kept of its audit log. */
export interface ApiFileOptions {
  readonly encryptionProviderConfig?: string;
  readonly auditLogPath?: string;
  readonly auditPolicyFile?: string;
  readonly auditLogMaxsize: number;
  readonly auditLogMaxbackup: number;
}

/** Which admission plugins and controllers an API server runs, and the addresses of Services. */
export interface ApiFeatureOptions {
  readonly enableAdmissionPlugins?: readonly string[];
  readonly disableAdmissionPlugins?: readonly string[];
  /** Each is `*`, `name` or `-name`; `['*']` by default. */
  readonly controllers?: readonly string[];
  /** Serves the fault routes of `/keelson/v1/`. An in-memory server always does. */
  readonly enableFaults?: boolean;
  /** Starts and is ready although stored objects cannot be decoded. Reads of those fail. */
  readonly allowUndecodable?: boolean;
  /** A CIDR, or two with a comma for dual stack. */
  readonly serviceClusterIpRange?: string;
  /** Where the Services of webhooks and APIServices run, each as `NAMESPACE/NAME=HOST:PORT`. */
  readonly serviceAddress?: readonly string[];
}
