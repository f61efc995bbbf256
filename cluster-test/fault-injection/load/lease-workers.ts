/** Clients that use leases in every way, for real and simulated clusters. */
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { delay } from '../../../base/ports/clock';
import type { TxnKv } from '../../../store';
import { StoreClient } from '../../../store/client';
import { SCATTERED } from '../history/places';
import { ignoreStoreError, leaderFinder, termLedBy, witnessArrival } from './leader-witness';
import type { Leader } from './leader-witness';
import { LeaseHolder } from './lease-holder';
import { several, type Stage, type Worker } from './workload';

/** The size of the workload. */
export interface LeaseScale {
  /** The clients that choose their lease ids. */
  readonly choosers: number;
  /** The most leases that fall due together, and the most keys of each. */
  readonly alignedMax: number;
  readonly keysMax: number;
  readonly replicas: () => readonly string[];
}

/** The longest TTL that a worker asks for. */
export const TTL_SECONDS_MAX = 8;
const TTLS_SECONDS = [2, 2, 3, 5, TTL_SECONDS_MAX];
const PUTS_PER_TXN = 125;

/** Creates the workers. The first sends the pulses, and should run until the leases have ended. */
export function leaseWorkers(stage: Stage, scale: LeaseScale): Worker[] {
  const leader = leaderFinder(stage, scale.replicas);
  const connections = several(3, () => stage.connect());
  const named = (client: string): Client => {
    const random = stage.random.fork(client);
    let keys = 0;
    const own = { ...stage, random, client, kv: random.pick(connections) };
    const hold = (leaseId = ''): LeaseHolder =>
      new LeaseHolder(stage, own, `/load/leases/${client}.${++keys}`, leaseId);
    return { ...own, hold, leader };
  };
  return [
    pulses(named('pulse-1')),
    values(named('values-1')),
    aligned({ ...named('aligned-1'), kv: stage.connect() }, scale),
    ...several(3, (number) => keeper(named(`keeper-${number}`))),
    ...several(scale.choosers, (number) => chooser(named(`chooser-${number}`))),
  ];
}

interface Client extends Stage {
  readonly client: string;
  readonly kv: TxnKv;
  /** Creates the holder of a new key, with a chosen id or without. */
  readonly hold: (leaseId?: string) => LeaseHolder;
  readonly leader: () => Promise<Leader | undefined>;
}

/** Writes at the leader, one write after the other. */
function pulses({ client, leader, nowMs, notebook }: Client): Worker {
  const next = async (): Promise<void> => {
    const found = await leader();
    if (found === undefined) return;
    const { kv, term } = found;
    const startMs = nowMs();
    const revision = await put(kv, NO_ID, [['/load/pulse', `at ${startMs}`]]);
    if (revision === 0 || (await termLedBy(kv)) !== term) return;
    notebook.add({ kind: 'pulse', client, startMs, endMs: nowMs(), error: '', term, revision });
  };
  return { pauseMs: 150, next };
}

/** Sets values with a TTL. */
function values({ connect, clock, random, hold }: Client): Worker {
  const view = new StoreClient(connect(), clock).values('/load/');
  const next = async (): Promise<void> => {
    const holder = hold();
    const ttlSeconds = random.pick(TTLS_SECONDS);
    await holder.ask('set', async () => {
      await view.set(holder.key.slice(view.prefix.length), holder.key, { ttlSeconds });
      return { revision: 0, ttlSeconds };
    });
  };
  return { pauseMs: 500, next };
}

/** Keeps a lease for long. It renews at the leader, at times at the last moment. */
function keeper(own: Client): Worker {
  const { random, clock, nowMs } = own;
  let holder: LeaseHolder | undefined;
  const next = async (): Promise<void> => {
    const held = (holder ??= await start(own, own.hold()));
    if (held === undefined) return;
    const leftMs = Math.max(0, held.deadlineMs - nowMs());
    await delay(clock, leftMs * (random.below(4) > 0 ? 1 / 3 : 1 - random.unit() ** 3 / 4));
    const leader = await own.leader();
    if (leader === undefined) return;
    const isRenewed = await held.ask(
      'renew',
      () => leader.kv.atLeader.keepAliveLease(held.leaseId),
      (ended) => witnessArrival(own, leader, ended),
    );
    if (isRenewed ? random.below(50) === 0 : held.error === '') holder = undefined;
  };
  return { pauseMs: 10, next };
}

/** Chooses its lease id. Often near the deadline, it renews or replaces the lease. */
function chooser(own: Client): Worker {
  const { random, clock, nowMs } = own;
  let holder: LeaseHolder | undefined;
  const next = async (): Promise<void> => {
    const held = holder;
    if (held === undefined) {
      const leaseId = (1 + random.below(2 ** 32)).toString(16).padStart(16, '0');
      holder = await start(own, own.hold(leaseId));
      return;
    }
    const offsetMs = (2 * random.unit() - 1) * random.pick([10, 100, 1_000, 3_000]);
    await delay(clock, Math.max(0, held.deadlineMs + offsetMs - nowMs()));
    const dice = random.below(10);
    if (dice < 3 && (await held.renew())) return;
    const revoked = dice >= 3 && dice < 9 ? held.revoke() : undefined;
    if (dice < 5) await revoked;
    // A request with an unknown outcome could reach any later grant of the id.
    const isSettled = (): boolean => ['', 'STORE_LEASE_NOT_FOUND'].includes(held.error);
    const [again] = await Promise.all([dice < 9 && start(own, own.hold(held.leaseId)), revoked]);
    holder = again !== false && isSettled() ? again : undefined;
  };
  return { pauseMs: 10, next };
}

/** Fills leases with scattered keys, renews them all at once, and abandons them. */
function aligned(own: Client, { alignedMax, keysMax }: LeaseScale): Worker {
  const { random, nowMs } = own;
  const ttlMs = TTL_SECONDS_MAX * 1_000;
  let holders: LeaseHolder[] = [];
  let leasesLeft = 0;
  let keysLeft = 0;
  let written = 0;
  let renewedMs = 0;
  const next = async (): Promise<void> => {
    if (leasesLeft + keysLeft === 0) leasesLeft = Math.ceil(alignedMax * random.pick([0.2, 1, 1]));
    const holder = keysLeft > 0 ? holders.at(-1) : await start(own, own.hold(), TTL_SECONDS_MAX);
    if (holder === undefined) return;
    if (keysLeft === 0) {
      holders.push(holder);
      leasesLeft -= 1;
      keysLeft = random.pick([1 + random.below(keysMax), keysMax]);
    }
    const entries = several(Math.min(keysLeft, PUTS_PER_TXN), (): Entry => {
      const key = `${SCATTERED}${random.below(2 ** 32).toString(36)}.${++written}`;
      return [key, `${holder.key} ${written}`];
    });
    keysLeft -= entries.length;
    await put(own.kv, holder.leaseId, entries);
    const isFull = leasesLeft + keysLeft === 0;
    if (isFull || nowMs() - renewedMs > ttlMs / 4) {
      renewedMs = nowMs();
      await Promise.all(holders.map((each) => each.renew()));
    }
    if (!isFull) return;
    holders = [];
    await delay(own.clock, ttlMs * (1 + random.unit()));
  };
  return { pauseMs: 10, next };
}

/** Grants a lease and writes its key, at once if the id is chosen. Undefined if either fails. */
async function start(
  { kv, random }: Client,
  holder: LeaseHolder,
  ttlSeconds = random.pick(TTLS_SECONDS),
): Promise<LeaseHolder | undefined> {
  const granted = holder.grant(ttlSeconds);
  if (holder.leaseId === '' && !(await granted)) return undefined;
  const written = put(kv, holder.leaseId, [[holder.key, holder.key]]);
  const [isGranted, revision] = await Promise.all([granted, written]);
  return isGranted && revision > 0 ? holder : undefined;
}

type Entry = readonly [key: string, value: string];

/** Resolves with the revision, or with 0 after a store error. */
async function put(kv: TxnKv, leaseId: string, entries: readonly Entry[]): Promise<number> {
  const success = entries.map(([key, value]) => {
    return {
      kind: 'put',
      key: utf8(key),
      value: utf8(value),
      leaseId,
      withPrevious: false,
    } as const;
  });
  const result = await kv.txn({ compare: [], success, failure: [] }).catch(ignoreStoreError);
  return result?.revision ?? 0;
}
