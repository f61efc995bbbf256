/** Requests about leases, on both ends of the wire. */
import { assertNever } from '../../base/assert';
import type { LeaseClocks, LeaseList, LeaseRenewal, LeaseTimeToLive } from '../kv';
import type { ClientBody, ServerBody } from './messages';

/** A request about the time that leases have left. */
export type LeaseBody = Extract<
  ClientBody,
  {
    readonly kind: 'keepAliveLease' | 'leaseTimeToLive' | 'leaseList';
  }
>;

/** Serves a lease request on the replica. */
export function callLease(
  store: LeaseClocks & { readonly atLeader: LeaseClocks },
  body: LeaseBody,
): Promise<ServerBody> {
  const clocks = body.atLeader ? store.atLeader : store;
  switch (body.kind) {
    case 'keepAliveLease': {
      const { leaseId } = body;
      return clocks.keepAliveLease(leaseId).then((kept) => ({ kind: 'lease', leaseId, ...kept }));
    }
    case 'leaseTimeToLive': {
      const { leaseId, withKeys } = body;
      return clocks
        .leaseTimeToLive(leaseId, { withKeys })
        .then((lease) => ({ kind: 'leaseTimeToLive', lease }));
    }
    case 'leaseList':
      return clocks.leaseList().then((list) => ({ kind: 'leaseList', list }));
    default:
      return assertNever(body);
  }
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

  async keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    const body = { kind: 'keepAliveLease', leaseId, atLeader: this.#atLeader } as const;
    const { revision, ttlSeconds } = await this.#ask(body, 'lease');
    return { revision, ttlSeconds };
  }

  async leaseTimeToLive(
    leaseId: string,
    { withKeys = false }: { readonly withKeys?: boolean } = {},
  ): Promise<LeaseTimeToLive> {
    const body = { kind: 'leaseTimeToLive', leaseId, withKeys, atLeader: this.#atLeader } as const;
    return (await this.#ask(body, 'leaseTimeToLive')).lease;
  }

  async leaseList(): Promise<LeaseList> {
    return (await this.#ask({ kind: 'leaseList', atLeader: this.#atLeader }, 'leaseList')).list;
  }
}
