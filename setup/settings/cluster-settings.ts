/** The options that `up`, `serve` and `run` have besides those of the API server and the store. */
import type { Settings } from '../../base/arguments/settings';
import { LOG_LEVELS } from '../../base/node';
import { DEFAULT_API_PORT } from './settings';

/** How many replicas a new or restored cluster has on one machine. */
export const DEFAULT_REPLICAS = 3;

/** The processes of `keelson up`. */
export const UP_SETTINGS = {
  replicas: {
    kind: 'integer',
    help: 'number of store replicas in a new cluster: 1, 3, 5 or 7 (default: 3)',
    format: 'replicaCount',
  },
  apiservers: {
    kind: 'integer',
    help: 'number of API servers; 0 runs only the store',
    max: 16,
    default: 1,
  },
  dataDir: {
    kind: 'file',
    placeholder: '<dir>',
    help: 'directory for data, certificates and logs',
    default: '.keelson',
  },
  port: {
    kind: 'integer',
    placeholder: '<port>',
    help: 'port of the API; several API servers share it, and each also has one of the next ports; 0 picks free ports and keeps them',
    max: 65_535,
    default: DEFAULT_API_PORT,
  },
  restart: { kind: 'switch', help: 'do not restart processes that exit', default: true },
} as const satisfies Settings;

/** The API server of `keelson serve`. */
export const MACHINE_SETTINGS = {
  apiservers: { ...UP_SETTINGS.apiservers, max: 1 },
  apiListen: {
    kind: 'text',
    help: "API server's listen address, if not the advertised one",
    format: 'address',
  },
} as const satisfies Settings;

/** Where clients reach the API servers of `up` and `run`. */
export const SERVING_SETTINGS = {
  kubeconfig: { kind: 'file', help: 'kubeconfig file to write (default: in the data directory)' },
  bindAddress: {
    kind: 'text',
    placeholder: '<host>',
    help: 'address the API servers listen on; replicas stay on loopback',
    format: 'host',
    default: '127.0.0.1',
  },
  tlsSan: {
    kind: 'list',
    placeholder: '<name>',
    help: 'additional host name or IP for the serving certificate; repeatable',
    format: 'nameList',
  },
} as const satisfies Settings;

/** Scheduled backups. The data directory remembers these flags. */
export const BACKUP_SETTINGS = {
  backupDir: {
    kind: 'file',
    placeholder: '<dir>',
    help: 'save verified snapshots to this directory on a schedule, also after later starts',
  },
  backupInterval: {
    kind: 'interval',
    help: 'time between backups, such as 30m, 6h or 1d (default: 1h)',
    format: 'longIntervalMs',
  },
  backupKeep: {
    kind: 'integer',
    help: 'number of backups to keep (default: 24)',
    min: 1,
    max: 100_000,
  },
  backups: {
    kind: 'switch',
    help: 'turn scheduled backups off, also for later starts',
    default: true,
  },
} as const satisfies Settings;

/** What removes settings that the data directory remembers. */
export const FORGET_SETTINGS = {
  forget: {
    kind: 'list',
    help: 'comma-separated settings to remove from keelson-settings.json, such as quota-bytes',
  },
  encryption: {
    kind: 'switch',
    help: 'forget the --encryption-provider-config of earlier starts',
    default: true,
  },
  auditLog: {
    kind: 'switch',
    help: 'turn the audit log off, and forget the --audit-* flags of earlier starts',
    default: true,
  },
} as const satisfies Settings;

/** The log of every server process. */
export const LOG_SETTINGS = {
  logLevel: {
    kind: 'text',
    placeholder: '<level>',
    help: 'minimum log level',
    choices: LOG_LEVELS,
    default: 'info',
  },
  logFormat: {
    kind: 'text',
    placeholder: '<format>',
    help: 'log format',
    choices: ['human', 'json'],
    default: 'human',
  },
} as const satisfies Settings;

/** `keelson run` and `explore` set it, so that the commands inside find their server. */
export const DATA_DIR_VARIABLE = 'KEELSON_DATA_DIR';

/** The number of the step, in a `run` step of `explore`. */
export const STEP_VARIABLE = 'KEELSON_STEP';

/** The folder of the run, in the commands of a campaign. */
export const RUN_DIR_VARIABLE = 'KEELSON_RUN_DIR';
