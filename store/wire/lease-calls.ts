/** Requests about leases, on both ends of the wire. */
import { assertNever } from '../../base/assert';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { storeError } from '../errors';
import type { LeaseClocks, LeaseList, LeaseRenewal, LeaseTimeToLive } from '../kv';
import { listedBytes } from '../lease';
import type { ClientBody, ServerBody } from './messages';
import type { LeaseKeysOptions, RenewalOptions, ServedLeases } from './server/watch-source';

const KEYS_BYTES_MAX = 256 * 1024 * 1024;

const TOO_MANY_KEYS =
  `Response too large: the keys of the lease exceed ${KEYS_BYTES_MAX} bytes. ` +
  'Read them with iterate and keysOnly, and select them by their leaseId';

/** A request about the time that leases have left. */
export type LeaseBody = Extract<
  ClientBody,
  {
    readonly kind: 'keepAliveLease' | 'leaseTimeToLive' | 'leaseList';
  }
>;

/** Serves a lease request on the replica. All keys come from one read. */
export function callLease(
  store: ServedLeases & { readonly atLeader: ServedLeases },
  body: LeaseBody,
): Promise<ServerBody> {
  const clocks = body.atLeader ? store.atLeader : store;
  switch (body.kind) {
    case 'keepAliveLease': {
      const { leaseId, isUnchecked = false, authRevision } = body;
      return clocks
        .keepAliveLease(leaseId, { isUnchecked, authRevision })
        .then((kept) => ({ kind: 'lease', leaseId, ...kept }));
    }
    case 'leaseTimeToLive':
      return timeToLive(clocks, body);
    case 'leaseList':
      return clocks.leaseList().then((list) => ({ kind: 'leaseList', list }));
    default:
      return assertNever(body);
  }
}

async function timeToLive(
  clocks: ServedLeases,
  body: Extract<LeaseBody, { readonly kind: 'leaseTimeToLive' }>,
): Promise<ServerBody> {
  const { leaseId, withKeys, keysFrom, firstOutside, kind } = body;
  const page = keysFrom && { from: keysFrom, bytesMax: KEYS_BYTES_MAX };
  const lease = await clocks.leaseTimeToLive(leaseId, { withKeys, page, firstOutside });
  const bytes = lease.keys.reduce((sum, key) => sum + listedBytes(key), 0);
  if (bytes > KEYS_BYTES_MAX) throw storeError('STORE_ANSWER_TOO_LARGE', TOO_MANY_KEYS);
  return { kind, lease };
}

/** Sends a request, and resolves with a response of the expected kind. */
export type Ask = <Kind extends ServerBody['kind']>(
  body: ClientBody,
  kind: Kind,
) => Promise<Extract<ServerBody, { readonly kind: Kind }>>;

/** Lease calls over the wire. With `atLeader`, the replica rejects them instead of forwarding. */
export class WireLeases implements LeaseClocks {
  readonly #ask: Ask;
  readonly #atLeader: boolean;

  /** `ask` may repeat a request, because renewing twice is harmless. */
  constructor(ask: Ask, atLeader: boolean) {
    this.#ask = ask;
    this.#atLeader = atLeader;
  }

  async keepAliveLease(leaseId: string, options?: RenewalOptions): Promise<LeaseRenewal> {
    const atLeader = this.#atLeader;
    const unchecked = options?.isUnchecked === true && {
      isUnchecked: true,
      authRevision: options.authRevision,
    };
    const body = { kind: 'keepAliveLease', leaseId, atLeader, ...unchecked } as const;
    const { revision, ttlSeconds } = await this.#ask(body, 'lease');
    return { revision, ttlSeconds };
  }

  async leaseTimeToLive(
    leaseId: string,
    { withKeys = false, firstOutside }: LeaseKeysOptions = {},
  ): Promise<LeaseTimeToLive> {
    const body = { kind: 'leaseTimeToLive', leaseId, withKeys, atLeader: this.#atLeader } as const;
    const wanted = firstOutside ? { firstOutside } : { keysFrom: EMPTY_BYTES };
    return (await this.#ask({ ...body, ...wanted }, body.kind)).lease;
  }

  async leaseList(): Promise<LeaseList> {
    return (await this.#ask({ kind: 'leaseList', atLeader: this.#atLeader }, 'leaseList')).list;
  }
}
