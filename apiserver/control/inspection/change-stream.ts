/**
 * One client's stream of changes. A store watch fills a bounded backlog at the store's pace, and
 * the client drains it at a limited rate, so neither a slow nor a fast reader burdens the server.
 */
import { Condition } from '../../../base/async/condition';
import { childSignal } from '../../../base/async/child-signal';
import type { Work } from '../../../base/async/scheduler';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { delay } from '../../../base/ports/clock';
import type { KvWatch, Revision, WatchBatch, WatchEvent } from '../../../store/index';
import { translated } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import type { Catalog } from './catalog';
import { presentChange } from './change';
import { ChangeBacklog, type PendingChange } from './change-backlog';
import type { ChangeFilter } from './change-filter';
import type { Change, ChangeLine } from './contract';
import { consume, type RetainedRange } from './revisions';
import type { WriteAuthors } from './write-authors';

/** What a stream reports, and from where. */
export interface ChangeStreamOptions extends Pick<
  ControlDependencies,
  'kv' | 'clock' | 'keyPrefix' | 'scheduler'
> {
  readonly catalog: Catalog;
  readonly authors: WriteAuthors;
  readonly filter: ChangeFilter;
  readonly range: RetainedRange;
  readonly after: number | undefined;
  readonly recent: number;
  /** Must abort when the iteration ends. */
  readonly signal: AbortSignal;
}

const RESUME_REVISIONS_MAX = 5000;
const RECENT_REVISIONS = 2000;
const BATCH_CHANGES_MAX = 100;
const BATCH_INTERVAL_MS = 250;
/** The store reports a change to its watchers before it responds to the change's author. */
const AUTHOR_WAIT_MS = 20;
const HEARTBEAT_MS = 5000;
const LAG_CHECK_MS = 2000;
const LAG_REVISIONS_MAX = 2000;

/** The lines of one change stream. It starts when it is iterated, which may happen only once. */
export class ChangeStream implements AsyncIterable<ChangeLine> {
  readonly #options: ChangeStreamOptions;
  readonly #backlog = new ChangeBacklog();
  readonly #changed = new Condition();
  readonly #isResumed: boolean;
  /** All changes up to this revision have entered the backlog. */
  #revision: number;
  /** Revisions were passed over, and the client has not been told yet. */
  #hasGap: boolean;
  #hasEnded = false;

  constructor(options: ChangeStreamOptions) {
    const { after = -1, recent, range } = options;
    const back = (count: number): number => Math.max(range.compacted, range.current - count);
    this.#options = options;
    this.#isResumed = after >= back(RESUME_REVISIONS_MAX) && after <= range.current;
    this.#hasGap = options.after !== undefined && !this.#isResumed;
    this.#revision = this.#isResumed ? after : back(recent === 0 ? 0 : RECENT_REVISIONS);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ChangeLine> {
    const { clock, signal, range, recent } = this.#options;
    const watching = this.#watch();
    const end = (): void => {
      this.#hasEnded = true;
      this.#changed.notify();
    };
    watching.then(end, end);
    await this.#changed.until(() => this.#hasEnded || this.#revision >= range.current, signal);
    const hasNews = (): boolean => this.#hasEnded || this.#backlog.oldestRevision !== undefined;
    let size = Math.max(recent, BATCH_CHANGES_MAX);
    while (!this.#hasEnded && !signal.aborted) {
      yield* this.#batch(size);
      size = BATCH_CHANGES_MAX;
      await delay(clock, BATCH_INTERVAL_MS - AUTHOR_WAIT_MS, signal);
      await this.#changed.until(hasNews, signal, { clock, ms: HEARTBEAT_MS });
      await delay(clock, AUTHOR_WAIT_MS, signal);
    }
    if (!signal.aborted) await translated(watching);
  }

  *#batch(size: number): Generator<ChangeLine> {
    const { dropped, changes } = this.#backlog.take(size);
    const unsent = this.#backlog.oldestRevision;
    const revision = unsent === undefined ? this.#revision : unsent - 1;
    if (this.#hasGap) {
      this.#hasGap = false;
      yield { type: 'SKIPPED', reason: 'expired' };
    }
    if (dropped > 0) yield { type: 'SKIPPED', reason: 'overflow', count: dropped };
    for (const change of changes) yield lineOf(change, this.#options.authors);
    yield { type: 'PROGRESS', revision };
  }

  /**
   * Jumps to the present when the watch falls behind. The store reads history for its oldest
   * watcher first, so on an overloaded server a lagging stream would starve the watch caches.
   */
  async #watch(): Promise<void> {
    const { kv, keyPrefix, scheduler } = this.#options;
    const start = utf8(`${keyPrefix}/`);
    for (;;) {
      const { signal, end } = childSignal(this.#options.signal);
      const options = { startRevision: (this.#revision + 1) as Revision, fragments: true, signal };
      const watch = kv.watch({ start, end: prefixRangeEnd(start) }, options);
      const reading = consume(watch, async (batch) => {
        await scheduler.background('inspection').run(this.#receive(batch, signal));
        this.#changed.notify();
        return true;
      });
      const present = await Promise.race([reading, this.#whenBehind(watch, signal)]).finally(end);
      if (typeof present !== 'number') return;
      this.#backlog.keepNewest(0);
      this.#revision = Math.max(this.#revision, present);
      this.#hasGap = true;
    }
  }

  /** Resolves with the store's revision, or with undefined when the signal aborts. */
  async #whenBehind(watch: KvWatch, signal: AbortSignal): Promise<number | undefined> {
    const { kv, clock } = this.#options;
    for (let previous = 0; ;) {
      await delay(clock, LAG_CHECK_MS, signal);
      if (signal.aborted) return undefined;
      // An unavailable store accepts no writes to fall behind on.
      const current = await kv.currentRevision().catch(() => previous);
      if (previous - this.#revision > LAG_REVISIONS_MAX) return current;
      // Moves the watch past writes outside the key prefix. The next check shows a failure.
      watch.requestProgress().catch(() => undefined);
      previous = current;
    }
  }

  *#receive(batch: WatchBatch, signal: AbortSignal): Work<void> {
    let complete: number = batch.revision;
    if (batch.kind === 'events') {
      for (const event of batch.events) {
        this.#revision = Math.max(this.#revision, event.keyValue.modRevision - 1);
        yield;
        if (signal.aborted) return;
        this.#add(event);
      }
      complete = (batch.events.at(-1)?.keyValue.modRevision ?? 0) - (batch.more === true ? 1 : 0);
    }
    if (!signal.aborted) this.#revision = Math.max(this.#revision, complete);
  }

  #add({ kind, keyValue, previous }: WatchEvent): void {
    const { catalog, clock, filter, range, recent } = this.#options;
    const location = catalog.locateKey(fromUtf8(keyValue.key));
    if (location === undefined) return;
    const isPast = keyValue.modRevision <= range.current;
    const putType = keyValue.version === 1 ? 'ADDED' : 'MODIFIED';
    const change: PendingChange = {
      type: kind === 'put' ? putType : 'DELETED',
      revision: keyValue.modRevision,
      previous,
      current: kind === 'put' ? keyValue : undefined,
      seenMs: isPast ? undefined : clock.wallMs(),
      ...location,
    };
    if (!filter(change)) return;
    this.#backlog.push(change);
    if (isPast && !this.#isResumed) this.#backlog.keepNewest(recent);
  }
}

function lineOf(pending: PendingChange, authors: WriteAuthors): Change {
  const change = presentChange(pending, authors, false);
  return {
    ...change,
    timeMs: change.author === undefined ? (pending.seenMs ?? change.timeMs) : change.timeMs,
    tooLarge: pending.isTooLarge === true || undefined,
    problem: pending.isTooLarge === true ? 'too large for the change stream' : change.problem,
  };
}
