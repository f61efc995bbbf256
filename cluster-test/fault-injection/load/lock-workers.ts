/**
 * Clients that take the locks, Web Locks and leaderships of the client library. A holder may block
 * its event loop beyond the TTL, or have its client closed, in the middle of its critical section.
 * Another client may delete the lock just before a callback returns.
 */
import { delay } from '../../../base/ports/clock';
import { StoreClient, type WebLock } from '../../../store/client';
import type { AbortableKvClient } from '../../../store/wire';
import type { SectionRecord } from '../history/record';
import { ignoreStoreError } from './leader-witness';
import type { Stage, Worker } from './workload';

type Held = Pick<WebLock, 'signal' | 'fence' | 'fencingRevision'>;
type Deletion = NonNullable<SectionRecord['call']>['deletion'];
type Way = keyof typeof WAYS;

/** What happens to one section. */
interface Plan {
  readonly way: Way;
  readonly isClosing: boolean;
  /** Another client, for deleting the lock. */
  readonly rival: () => AbortableKvClient;
}

/** Each way of holding a lock, with that lock. Empty values keep locks out of `/load/`. */
const WAYS = {
  withLock: '/locks/plain',
  lock: '/locks/plain',
  tryLock: '/locks/plain',
  exclusive: 'web',
  shared: 'web',
  campaign: '/locks/election',
} as const;
const WAIT_MS = 10_000;
/** `close()` waits this long for a callback. */
const CLOSE_MS = 5_000;

/** Whether the client library has written the key for one of these locks. */
export function isLockKey(key: string): boolean {
  return key.startsWith('/locks/') || key.startsWith('/web-locks/');
}

/** Creates one worker for each lock. */
export function lockWorkers(stage: Stage, name: string): Worker[] {
  return [...new Set(Object.values(WAYS))].map((lock, index) => {
    const client = `${name}.${index + 1}`;
    const own = { ...stage, random: stage.random.fork(client) };
    const ways = (Object.keys(WAYS) as Way[]).filter((way) => WAYS[way] === lock);
    let store: StoreClient | undefined;
    let other: AbortableKvClient | undefined;
    const rival = (): AbortableKvClient => (other ??= stage.connect());
    const next = async (): Promise<void> => {
      const open = (store ??= new StoreClient(stage.connect(), stage.clock));
      const isClosing = own.random.below(8) === 0;
      await runSection(own, client, open, { way: own.random.pick(ways), isClosing, rival });
      if (!isClosing) return;
      store = undefined;
      await open[Symbol.asyncDispose]();
    };
    return { pauseMs: 200, next };
  });
}

async function runSection(
  { random, clock, nowMs, notebook, block }: Stage,
  client: string,
  store: StoreClient,
  { way, isClosing, rival }: Plan,
): Promise<void> {
  const ttlSeconds = random.pick([2, 3, 5]);
  const hasCallback = way === 'withLock' || WAYS[way] === 'web';
  // The lease is granted later than this. A tenth of it covers a leader's fast clock.
  let keptUntilMs = nowMs() + 900 * ttlSeconds;
  let section: Omit<SectionRecord, 'kind' | 'client' | 'error' | 'lock' | 'isShared'> | undefined;
  const isCallChecked = hasCallback && !isClosing;
  let deletion: Deletion = 'none';
  let close = (): void => undefined;
  // A signal handler would call `close()`, so the call comes from outside the callback.
  void new Promise<void>((resolve) => (close = resolve)).then(() => store[Symbol.asyncDispose]());
  const work = async (held: Held): Promise<void> => {
    const startMs = nowMs();
    const { signal, fencingRevision } = held;
    if (isClosing) {
      keptUntilMs = Math.min(keptUntilMs, startMs + (hasCallback ? CLOSE_MS : 0));
      close();
    }
    await delay(clock, random.unit() ** 3 * (isClosing ? 1.5 * CLOSE_MS : 500));
    if (random.below(8) === 0) await block?.(random.unit() * 2_000 * ttlSeconds);
    if (isCallChecked && random.below(6) === 0) deletion = await remove(rival(), held);
    const endMs = nowMs();
    // A callback need not read its signal: its call must reject all the same.
    const isUnread = hasCallback && random.below(2) === 0;
    const isTold = isUnread || (random.below(2) === 0 ? signal : held.signal).aborted;
    section = { startMs, endMs, fencingRevision, keptUntilMs, isTold };
  };
  const waiting = new AbortController();
  const cancel = clock.after(WAIT_MS, () => waiting.abort());
  let isRejected = false;
  let isUnconfirmed = false;
  try {
    await hold(store, way, { ttlSeconds, signal: waiting.signal }, work);
  } catch (error) {
    if (error !== waiting.signal.reason) ignoreStoreError(error);
    isRejected = true;
    isUnconfirmed = String(error).includes('the store did not confirm');
  }
  cancel();
  if (section === undefined) return;
  const isTold = section.isTold && (isRejected || !hasCallback);
  const lock = { lock: WAYS[way], isShared: way === 'shared' };
  const call = isCallChecked && {
    call: { settledMs: nowMs(), isRejected, isUnconfirmed, deletion },
  };
  notebook.add({ kind: 'section', client, error: '', ...lock, ...section, isTold, ...call });
}

async function remove(kv: AbortableKvClient, { fence: { range } }: Held): Promise<Deletion> {
  const success = [{ kind: 'deleteRange', range, withPrevious: false }] as const;
  try {
    await kv.txn({ compare: [], success, failure: [] });
    return 'acknowledged';
  } catch (error) {
    ignoreStoreError(error);
    return 'unknown';
  }
}

async function hold(
  store: StoreClient,
  way: Way,
  options: { readonly ttlSeconds: number; readonly signal: AbortSignal },
  work: (held: Held) => Promise<void>,
): Promise<void> {
  const name = WAYS[way];
  if (way === 'withLock') return store.withLock(name, work, options);
  if (way === 'exclusive' || way === 'shared') {
    return store.locks.request(name, { ...options, mode: way }, work);
  }
  await using held = await (way === 'campaign'
    ? store.election(name).campaign('leader', options)
    : store[way](name, options));
  if (held !== undefined) await work(held);
}
