/** Requests about leases, on both ends of the wire. */
import { assertNever } from '../../base/assert';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { storeError } from '../errors';
import type { LeaseClocks, LeaseList, LeaseRenewal, LeaseTimeToLive } from '../kv';
import { listedBytes } from '../lease';
import { STORE_LIMITS } from '../limits';
import { WIRE_LIMITS } from './flow-control';
import type { ClientBody, ServerBody } from './messages';
import type { LeaseKeysOptions, RenewalOptions, ServedLeases } from './server/watch-source';

/** For a client of the last release. Leaves room for the next key and the other fields. */
const PAGE_BYTES_MAX = WIRE_LIMITS.answerBytesMax - 2 * STORE_LIMITS.keyBytesMax;
/** For a client that accepts parts. */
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

/** Serves a lease request on the replica. With `acceptsParts`, all keys come from one read. */
export function callLease(
  store: ServedLeases & { readonly atLeader: ServedLeases },
  body: LeaseBody,
  acceptsParts: boolean,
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
      return timeToLive(clocks, body, acceptsParts);
    case 'leaseList':
      return clocks.leaseList().then((list) => ({ kind: 'leaseList', list }));
    default:
      return assertNever(body);
  }
}

async function timeToLive(
  clocks: ServedLeases,
  body: Extract<LeaseBody, { readonly kind: 'leaseTimeToLive' }>,
  acceptsParts: boolean,
): Promise<ServerBody> {
  const { leaseId, withKeys, keysFrom, firstOutside, kind } = body;
  const bytesMax = acceptsParts ? KEYS_BYTES_MAX : PAGE_BYTES_MAX;
  const page = keysFrom && { from: keysFrom, bytesMax };
  const lease = await clocks.leaseTimeToLive(leaseId, { withKeys, page, firstOutside });
  const bytes = lease.keys.reduce((sum, key) => sum + listedBytes(key), 0);
  const nextKey = page !== undefined && bytes > page.bytesMax ? lease.keys.at(-1) : undefined;
  if (nextKey === undefined) return { kind, lease };
  if (acceptsParts) throw storeError('STORE_ANSWER_TOO_LARGE', TOO_MANY_KEYS);
  return { kind, lease: { ...lease, keys: lease.keys.slice(0, -1) }, nextKey };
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
    const first = await this.#ask({ ...body, ...wanted }, body.kind);
    let { keys } = first.lease;
    // Only a member of the last release responds in pages.
    for (let page = first; page.nextKey !== undefined;) {
      const keysFrom = page.nextKey;
      page = await this.#ask({ ...body, keysFrom }, body.kind);
      if (page.lease.remainingSeconds < 0) return page.lease;
      keys = keys.concat(page.lease.keys);
    }
    return { ...first.lease, keys };
  }

  async leaseList(): Promise<LeaseList> {
    return (await this.#ask({ kind: 'leaseList', atLeader: this.#atLeader }, 'leaseList')).list;
  }
}
