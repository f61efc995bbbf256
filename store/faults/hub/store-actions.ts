/** What faults do to the store itself, as any client with full access could. */
import { EMPTY_BYTES, keyAfter, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { hasCode } from '../../../base/error';
import { matchesPattern } from '../../../base/faults/options';
import type { KeyRange, Operation, Revision, TxnKv } from '../../kv';
import type { SeenCall, SeenResult } from '../sighting';

/** The hub's own way to the store, which no fault reaches. */
export type HubStore = Pick<
  TxnKv,
  'list' | 'txn' | 'watch' | 'compact' | 'currentRevision' | 'revokeLease'
>;

/** Written and deleted to move an idle store's revision past a watch. */
const SCRATCH_KEY = utf8('\0keelson-fault');
/** A lease that expires is never reported, so the longest unrenewed ones are forgotten. */
const LEASES_KEPT = 100_000;
const PAGE_KEYS = 1000;

/** Compacts, and ends leases. */
export class StoreActions {
  readonly #store: () => HubStore;
  readonly #see: (revision: Revision) => Promise<void>;
  /** The client that last granted or renewed each lease. */
  readonly #owners = new Map<string, string>();

  /** `see` waits for the hub's own watch, which a compaction must not overtake. */
  constructor(store: () => HubStore, see: (revision: Revision) => Promise<void>) {
    this.#store = store;
    this.#see = see;
  }

  /** Learns from a response whose lease is whose. */
  note(client: string, call: SeenCall, result: SeenResult | undefined): void {
    if (result === undefined) return;
    if (call.kind === 'revoke') this.#owners.delete(call.leaseId);
    if (!('leaseId' in result)) return;
    this.#owners.delete(result.leaseId);
    if (result.ttlSeconds > 0) this.adopt(client, result.leaseId);
  }

  /** Records a client's lease. */
  adopt(client: string, leaseId: string): void {
    this.#owners.set(leaseId, client);
    if (this.#owners.size <= LEASES_KEPT) return;
    this.#owners.delete(this.#owners.keys().next().value as string);
  }

  /** Drops all history. */
  async compact(): Promise<void> {
    await this.#compactAt(await this.#store().currentRevision());
  }

  /** Drops all history, including the revision that a watch needs next. */
  async compactPast(next: Revision): Promise<void> {
    const put = { kind: 'put', key: SCRATCH_KEY, value: EMPTY_BYTES, leaseId: NO_ID } as const;
    let revision = await this.#store().currentRevision();
    if (revision <= next) {
      await this.#write({ ...put, withPrevious: false });
      const range = { key: SCRATCH_KEY };
      revision = await this.#write({ kind: 'deleteRange', range, withPrevious: false });
    }
    await this.#compactAt(revision);
  }

  /** Ends the leases that belong to one of these clients, and have a key in one of the ranges. */
  async expireLeases(clients?: readonly string[], ranges?: readonly KeyRange[]): Promise<void> {
    const leaseIds = ranges === undefined ? this.#owners.keys() : await this.#leasesIn(ranges);
    const isChosen = (leaseId: string): boolean => {
      const owner = this.#owners.get(leaseId);
      return clients === undefined || (owner !== undefined && matchesPattern(clients, owner));
    };
    for (const leaseId of [...leaseIds].filter(isChosen)) {
      await unless('STORE_LEASE_NOT_FOUND', this.#store().revokeLease(leaseId));
      this.#owners.delete(leaseId);
    }
  }

  async #leasesIn(ranges: readonly KeyRange[]): Promise<Set<string>> {
    const leaseIds = new Set<string>();
    for (const { start: first, end } of ranges) {
      for (let start: Uint8Array | undefined = first; start !== undefined;) {
        const page = await this.#store().list({ start, end }, { keysOnly: true, limit: PAGE_KEYS });
        for (const { leaseId } of page.keyValues) leaseIds.add(leaseId);
        const last: Uint8Array | undefined = page.more ? page.keyValues.at(-1)?.key : undefined;
        start = last && keyAfter(last);
      }
    }
    leaseIds.delete(NO_ID);
    return leaseIds;
  }

  async #compactAt(revision: Revision): Promise<void> {
    await this.#see(revision);
    await unless('STORE_COMPACTED', this.#store().compact(revision));
  }

  async #write(operation: Operation): Promise<Revision> {
    return (await this.#store().txn({ compare: [], success: [operation], failure: [] })).revision;
  }
}

/** Takes the error with this code for success: the work was already done. */
async function unless(code: string, call: Promise<unknown>): Promise<void> {
  await call.catch((error: unknown) => {
    if (!hasCode(error, code)) throw error;
  });
}
