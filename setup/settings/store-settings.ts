/**
 * The options of a replica and of the store's clients. Names are etcd's where it has one. With
 * `also: ['cluster']`, `startCluster` offers an option too.
 */
import type { Settings } from '../../base/arguments/settings';

/** A replica's storage quota, history retention, storage format and self-healing. */
export const DATA_SETTINGS = {
  quotaBytes: {
    kind: 'bytes',
    help: 'storage quota per replica; above it, writes that add data are rejected (default: 2GiB)',
    min: 1024 ** 2,
    also: ['cluster'],
  },
  compactionKeepRevisions: {
    kind: 'integer',
    help: 'revisions of history that compaction keeps (default: the last 5 minutes)',
    also: ['cluster'],
  },
  autoCompactionMode: {
    kind: 'text',
    placeholder: '<mode>',
    help: 'whether --auto-compaction-retention is a time or a number of revisions (default: periodic)',
    choices: ['periodic', 'revision'],
    also: ['cluster'],
  },
  autoCompactionRetention: {
    kind: 'text',
    placeholder: '<amount>',
    help: 'history that compaction keeps: hours, a time such as 30m, or revisions; 0 keeps all (default: 5m)',
    also: ['cluster'],
  },
  undeleteRetention: {
    kind: 'interval',
    help: 'how long `keelson undelete` can still read what a compaction drops; 0 turns it off (default: 1h)',
    min: 0,
    max: 365 * 24 * 3_600_000,
    also: ['cluster'],
  },
  retainedLogBytes: {
    kind: 'bytes',
    help: "disk space for the log that lagging members catch up from (default: twice the state's size)",
    min: 0,
    also: ['cluster'],
  },
  /** Progress keeps idle watches within the retained history. */
  watchProgressNotifyInterval: {
    kind: 'interval',
    help: 'how often idle watches of the store get a progress notification (default: 5s)',
    also: ['cluster'],
  },
  selfHeal: {
    kind: 'switch',
    help: 'let a replica that has lost its data replace itself, if the others have a quorum',
    also: ['cluster'],
  },
} as const satisfies Settings;

/** When a replica logs a request as slow. */
export const SLOW_SETTINGS = {
  warningApplyDuration: {
    kind: 'interval',
    help: 'log a store request that takes longer than this to read or apply (default: 100ms)',
    min: 1,
    also: ['cluster'],
  },
  warningUnaryRequestDuration: {
    kind: 'interval',
    help: 'log a store request that takes longer than this in total (default: 300ms)',
    min: 1,
    also: ['cluster'],
  },
} as const satisfies Settings;

/** A replica's listeners and timing. */
export const REPLICA_NETWORK_SETTINGS = {
  listen: {
    kind: 'text',
    help: "replica's listen address, if not the member's advertised one",
    format: 'address',
  },
  profile: {
    kind: 'text',
    placeholder: '<profile>',
    help: 'Raft timing: up (one host), default (any network), fast (one rack)',
    choices: ['up', 'default', 'fast'],
    default: 'default',
  },
  metricsListen: {
    kind: 'text',
    help: "serve the replica's /livez, /readyz, /healthz, /metrics and /version over plain HTTP",
    format: 'address',
  },
} as const satisfies Settings;

/** How a client reaches the store without a data directory. */
export const STORE_CLIENT_SETTINGS = {
  endpoints: {
    kind: 'list',
    placeholder: '<host:port,...>',
    help: 'replica endpoints or client URLs, instead of --data-dir; without a scheme, requires --ca or --insecure-plaintext',
    format: 'addressList',
  },
  ca: { kind: 'file', help: "the store's CA certificate (PEM)" },
  cert: { kind: 'file', help: 'client certificate for the store (PEM)' },
  key: { kind: 'file', help: 'private key for --cert (PEM)' },
  peerName: {
    kind: 'text',
    placeholder: '<name>',
    help: 'DNS name to verify in replica certificates, such as peer.<cluster id> (default: the host)',
  },
  insecurePlaintext: {
    kind: 'switch',
    help: 'connect to the store without TLS: anyone who can reach its port has full access',
  },
} as const satisfies Settings;

/** The cluster, directory and credentials of a replica that runs without a data directory. */
export const MEMBER_SETTINGS = {
  join: { kind: 'switch', help: 'join a running cluster after `keelson member add`' },
  joinUser: {
    kind: 'text',
    placeholder: '<name:password>',
    help: 'user with the root role, to join without certificates if authentication is enabled',
  },
  clusterId: {
    kind: 'text',
    placeholder: '<id>',
    help: 'cluster ID: 16 hex digits, the same on all members',
    format: 'hexId',
  },
  memberDir: { kind: 'file', placeholder: '<dir>', help: "this member's data directory" },
  ca: STORE_CLIENT_SETTINGS.ca,
  cert: { kind: 'file', help: 'certificate with the DNS names NAME and peer.<cluster id> (PEM)' },
  key: STORE_CLIENT_SETTINGS.key,
  clientCertOptional: {
    kind: 'switch',
    help: 'admit clients without a certificate; they have full access until authentication is enabled',
  },
  insecurePlaintext: {
    kind: 'switch',
    help: 'disable TLS: anyone who can reach the port has full access',
  },
} as const satisfies Settings;
