/** A store client for programs: the real network and clock, wired from plain options. */
import {
  BOOLEAN,
  checkFields,
  isRecord,
  PATH,
  STRING,
  type Rule,
} from '../../../base/arguments/check-fields';
import { parseAddress, RealClock, systemRandom } from '../../../base/node';
import { explainDenial } from '../../../base/node/disk/denial';
import { ElapsedClock } from '../../../base/node/elapsed-clock';
import { libraryLogger } from '../../../base/node/log/library-logger';
import { StoreClient } from '../../../store/client';
import { createKvClient } from '../../../store/wire';
import { openStoreAccess, type StoreAccess } from '../../../setup/connect/store-access';

/**
 * Where the store is: either the `dataDir` of a local cluster, or `endpoints` with the file `ca`,
 * and `cert` and `key` if the replicas demand a certificate.
 */
export interface ConnectStoreOptions {
  // Not derived from `StoreOptions`, whose declarations need `@types/ws`.
  /** The data directory of a local cluster, which has its endpoints and certificates. */
  readonly dataDir?: string;
  /** Each is `host:port`. */
  readonly endpoints?: readonly string[];
  /**
   * Whether to dial the addresses that the members advertise, and so follow changes of membership.
   * Default: yes, unless an endpoint is a proxy, or a name that no member advertises.
   */
  readonly followMembers?: boolean;
  /** The path of the CA certificate that verifies the replicas. */
  readonly ca?: string;
  /** The path of the client's certificate. */
  readonly cert?: string;
  /** The path of the private key for `cert`. */
  readonly key?: string;
  /** The name to verify in the replicas' certificates. Default: the host that is dialled. */
  readonly peerName?: string;
  /** With authentication enabled. Without them, the certificate's common name is the user. */
  readonly user?: string;
  /** The password of `user`. */
  readonly password?: string;
  /** For replicas that run without TLS. */
  readonly insecurePlaintext?: boolean;
  /**
   * How long a request may take, failover included. Default 10 s. It does not end a transaction or
   * a delete whose large result is arriving. A `signal` does.
   */
  readonly requestTimeoutMs?: number;
}

const OPTION_RULES: Record<keyof ConnectStoreOptions, Rule> = {
  dataDir: PATH,
  endpoints: {
    expected: 'a non-empty array of "host:port"',
    accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(isAddress),
  },
  followMembers: BOOLEAN,
  ca: PATH,
  cert: PATH,
  key: PATH,
  peerName: STRING,
  user: STRING,
  password: STRING,
  insecurePlaintext: BOOLEAN,
  requestTimeoutMs: {
    expected: 'a positive number',
    accepts: (value) => Number.isFinite(value) && Number(value) > 0,
  },
};

/**
 * A client of a cluster's replicas. It connects at its first request, and fails over. Close it
 * when done, or declare it with `await using`.
 */
export function connectStore(given: ConnectStoreOptions = {}): StoreClient {
  return connectAs('library', given);
}

/** @internal Under any other name, a client with `dataDir` is keelson's own: no fault hits it. */
export function connectAs(program: string, given: ConnectStoreOptions): StoreClient {
  const options = readOptions(given);
  const { dataDir = '', requestTimeoutMs } = options;
  const { network, endpoints } = openAccess({ ...options, dataDir, program });
  const clock = new RealClock();
  const kv = createKvClient({
    network,
    endpoints,
    clock,
    random: systemRandom().random,
    followsMembers: options.followMembers ?? (options.dataDir === undefined ? 'ifDirect' : true),
    givesUpIfReplaced: true,
    ...(requestTimeoutMs !== undefined && { requestTimeoutMs }),
  });
  return new StoreClient(kv, new ElapsedClock(), { logger: libraryLogger('keelson/store', clock) });
}

function openAccess(...given: Parameters<typeof openStoreAccess>): StoreAccess {
  try {
    return openStoreAccess(...given);
  } catch (error) {
    throw explainDenial(error);
  }
}

function readOptions(given: ConnectStoreOptions): ConnectStoreOptions {
  // First, because the other messages show the value, which may be a private key.
  if (isRecord(given)) rejectSecrets(given);
  const options = checkFields('connectStore', given, OPTION_RULES);
  const { dataDir, endpoints, ca, cert, key } = options;
  if ((dataDir === undefined) === (endpoints === undefined)) {
    throw new TypeError('connectStore: pass either dataDir or endpoints');
  }
  if ((options.user === undefined) !== (options.password === undefined)) {
    throw new TypeError('connectStore: user and password go together');
  }
  if (endpoints === undefined || options.insecurePlaintext === true) return options;
  if (ca === undefined || (cert === undefined) !== (key === undefined)) {
    throw new TypeError(
      'connectStore: endpoints requires ca or insecurePlaintext, and cert and key go together',
    );
  }
  return options;
}

function rejectSecrets(options: Readonly<Record<string, unknown>>): void {
  if (!['string', 'undefined'].includes(typeof options['password'])) {
    throw new TypeError('connectStore: "password" must be a string');
  }
  for (const name of ['ca', 'cert', 'key']) {
    const value = options[name];
    if (!ArrayBuffer.isView(value) && !String(value).includes('-----BEGIN')) continue;
    throw new TypeError(`connectStore: "${name}" must be the path of a PEM file, not its content`);
  }
}

function isAddress(value: unknown): boolean {
  return typeof value === 'string' && parseAddress(value) !== undefined;
}
