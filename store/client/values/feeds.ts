/** The watches and live views of typed values. */
import { onAbort } from '../../../base/async/abortable';
import { hasCode } from '../../../base/error';
import { delay, type Clock } from '../../../base/ports/clock';
import type { KeyRange, Kv, KvWatch, Revision, WatchEvent } from '../../kv';
import { pagesOf } from '../pages';
import { isTransient, RETRY_DELAY_MS } from '../retry';
import type { ValueFormat } from './format';
import type { Feed, LiveState, ValueChange } from './contract';

/** The keys that a feed follows, and their client. */
export interface Source<Value> {
  readonly kv: Pick<Kv, 'list' | 'watch'>;
  readonly clock: Clock;
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  readonly format: ValueFormat<Value>;
  readonly range: KeyRange;
}

/** Starts the watch at once, so that it sees the writes that precede the iteration. */
export function watchValues<Value>(
  { kv, format, range }: Source<Value>,
  startRevision: Revision,
  given: AbortSignal | undefined,
): Feed<ValueChange<Value>> {
  async function* changes(watch: KvWatch): AsyncGenerator<ValueChange<Value>, void> {
    for await (const batch of watch) {
      for (const event of batch.kind === 'events' ? batch.events : []) {
        const change = await changeOf(format, event);
        if (change === undefined) continue;
        const { previous } = event;
        if (change.kind === 'put' || (previous && (await format.isValue(previous)))) yield change;
      }
    }
  }
  return feedOf(given, (signal) =>
    changes(kv.watch(range, { startRevision, fragments: true, signal })),
  );
}

/** Lists and then watches, and lists again whenever the watch has lost its history. */
export function liveValues<Value>(
  source: Source<Value>,
  given: AbortSignal | undefined,
): Feed<LiveState<Value>> {
  return feedOf(given, async function* (signal) {
    const mirror = new Mirror(source);
    let hasLoaded = false;
    while (!signal.aborted) {
      try {
        const state = await mirror.load(signal);
        if (!hasLoaded || state.changes.length > 0) yield state;
        hasLoaded = true;
        yield* mirror.follow(state.revision, signal);
        return;
      } catch (error) {
        if (source.closing.aborted) return;
        // A store that cannot be reached at the start is reported, as by any other read.
        if (!hasCode(error, 'STORE_COMPACTED') && !(hasLoaded && isTransient(error))) throw error;
      }
      await delay(source.clock, RETRY_DELAY_MS, signal);
    }
  });
}

/** A copy of a range, which changes only by whole revisions. */
class Mirror<Value> {
  readonly #source: Source<Value>;
  readonly #entries = new Map<string, Value>();
  readonly #revisions = new Map<string, Revision>();

  constructor(source: Source<Value>) {
    this.#source = source;
  }

  /** Reads the range, and applies the difference. */
  async load(signal: AbortSignal): Promise<LiveState<Value>> {
    const { kv, format, range } = this.#source;
    const gone = new Set(this.#entries.keys());
    const changes: ValueChange<Value>[] = [];
    let revision = 0 as Revision;
    for await (const page of pagesOf(kv, range, { signal })) {
      revision = page.revision;
      for (const keyValue of page.keyValues) {
        const entry = await format.entryOf(keyValue);
        if (entry === undefined) continue;
        gone.delete(entry.key);
        const isKnown = this.#revisions.get(entry.key) === entry.revision;
        if (!isKnown) changes.push({ kind: 'put', ...entry });
      }
    }
    changes.sort((a, b) => a.revision - b.revision);
    for (const key of gone) changes.push({ kind: 'delete', key, revision });
    return this.#apply(changes, revision);
  }

  /** Applies the changes after `revision`, until the signal aborts or the client closes. */
  async *follow(revision: Revision, signal: AbortSignal): AsyncGenerator<LiveState<Value>, void> {
    const { kv, format, range } = this.#source;
    const startRevision = (revision + 1) as Revision;
    for await (const batch of kv.watch(range, { startRevision, noPrevious: true, signal })) {
      if (batch.kind !== 'events') continue;
      const changes = await Promise.all(batch.events.map((event) => changeOf(format, event)));
      const state = this.#apply(changes, batch.revision);
      if (state.changes.length > 0) yield state;
    }
  }

  #apply(all: readonly (ValueChange<Value> | undefined)[], revision: Revision): LiveState<Value> {
    const changes: ValueChange<Value>[] = [];
    for (const change of all) {
      if (change?.kind === 'put') {
        this.#entries.set(change.key, change.value);
        this.#revisions.set(change.key, change.revision);
      } else if (change !== undefined && this.#revisions.delete(change.key)) {
        this.#entries.delete(change.key);
      } else continue;
      changes.push(change);
    }
    return { entries: this.#entries, changes, revision };
  }
}

async function changeOf<Value>(
  format: ValueFormat<Value>,
  { kind, keyValue }: WatchEvent,
): Promise<ValueChange<Value> | undefined> {
  const entry = kind === 'put' ? await format.entryOf(keyValue) : undefined;
  if (entry !== undefined) return { kind: 'put', ...entry };
  const key = format.keyOf(keyValue);
  return key === undefined ? undefined : { kind: 'delete', key, revision: keyValue.modRevision };
}

/** `start` gets a signal that aborts when the feed closes. The iteration then just ends. */
function feedOf<Item>(
  given: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncGenerator<Item, void>,
): Feed<Item> {
  const closed = new AbortController();
  const stopListening = onAbort(given, () => closed.abort());
  const items = start(closed.signal);
  const close = (): void => {
    stopListening();
    closed.abort();
  };
  const end = (): IteratorReturnResult<undefined> => {
    close();
    return { done: true, value: undefined };
  };
  const next = async (): Promise<IteratorResult<Item, undefined>> => {
    try {
      const step = await items.next();
      return step.done === true || closed.signal.aborted ? end() : step;
    } catch (error) {
      if (closed.signal.aborted) return end();
      close();
      throw error;
    }
  };
  return {
    // Not the generator itself, whose `return` would wait for a pending `next`.
    [Symbol.asyncIterator]: () => ({ next, return: () => Promise.resolve(end()) }),
    close,
    [Symbol.asyncDispose]: () => {
      close();
      return Promise.resolve();
    },
  };
}
