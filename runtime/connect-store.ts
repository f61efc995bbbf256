/** A store client for programs: the real network and clock, wired from plain options. */
import { CommandError } from '../base/failure';
import { parseAddress, RealClock, systemRandom } from '../base/node';
import { createKvClient, type KvClient } from '../store/wire';
import { openStoreAccess } from './store-access';

/**
 * Either the `dataDir` of a local cluster, or `endpoints` with the files `ca`, `cert` and `key`
 * and the `peerName` in the replicas' certificates.
 */
export interface ConnectStoreOptions {
  // Not derived from `StoreOptions`, whose declarations need `@types/ws`.
  readonly dataDir?: string;
  /** Each is `host:port`. */
  readonly endpoints?: readonly string[];
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly peerName?: string;
  /** For replicas that run without TLS. */
  readonly insecurePlaintext?: boolean;
  /** How long a request may take, failover included. Default 10 s. */
  readonly requestTimeoutMs?: number;
}

const OPTION_NAMES: readonly string[] = [
  'dataDir',
  'endpoints',
  'ca',
  'cert',
  'key',
  'peerName',
  'insecurePlaintext',
  'requestTimeoutMs',
] satisfies (keyof ConnectStoreOptions)[];

/**
 * A client of a cluster's replicas. It connects at its first request, fails over, and follows
 * membership changes. Close it when done.
 */
export function connectStore(options: ConnectStoreOptions = {}): KvClient {
  checkOptions(options);
  const { dataDir = '', requestTimeoutMs } = options;
  const { network, endpoints } = openStoreAccess({ ...options, dataDir });
  return createKvClient({
    network,
    endpoints,
    clock: new RealClock(),
    random: systemRandom().random,
    followsMembers: true,
    ...(requestTimeoutMs !== undefined && { requestTimeoutMs }),
  });
}

function checkOptions(options: ConnectStoreOptions): void {
  const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
  if (unknown !== undefined) {
    throw new CommandError(`Unknown option "${unknown}". Known: ${OPTION_NAMES.join(', ')}.`);
  }
  const { dataDir, endpoints, ca, cert, key, peerName, requestTimeoutMs = 1 } = options;
  if (!(Number.isFinite(requestTimeoutMs) && requestTimeoutMs > 0)) {
    throw new CommandError('requestTimeoutMs must be a positive number.');
  }
  if ((dataDir === undefined) === (endpoints === undefined)) {
    throw new CommandError('Pass either dataDir or endpoints.');
  }
  if (endpoints === undefined) return;
  if (!Array.isArray(endpoints) || endpoints.length === 0 || !endpoints.every(isAddress)) {
    throw new CommandError('endpoints must be a non-empty array of "host:port".');
  }
  if (options.insecurePlaintext !== true && [ca, cert, key, peerName].includes(undefined)) {
    throw new CommandError('endpoints requires ca, cert, key and peerName, or insecurePlaintext.');
  }
}

function isAddress(value: unknown): boolean {
  return typeof value === 'string' && parseAddress(value) !== undefined;
}
