/** A watch hub with all its history behind it, and sinks that take as much as a test says. */
import { utf8, fromUtf8, prefixRangeEnd, keyAfter } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyRange, KeyValue, Revision, WatchBatch, WatchEvent, WatchFilter } from '../kv';
import { WatchHub, type RevisionEvents, type WatchSink } from '../watch';

const at = (revision: number): Revision => revision as Revision;

/** A queue of a fixed number of batches; an unlimited one by default. */
export class TestSink implements WatchSink {
  readonly accepted: WatchBatch[] = [];
  readonly compacted: Revision[] = [];
  room: number;

  constructor(room = Infinity) {
    this.room = room;
  }

  push(batch: WatchBatch): boolean {
    if (this.room === 0) return false;
    this.room -= 1;
    this.accepted.push(batch);
    return true;
  }

  pushCompacted(compactRevision: Revision): boolean {
    if (this.room === 0) return false;
    this.compacted.push(compactRevision);
    return true;
  }

  /** What came in, as short texts: `revision:key`, `progress revision`. */
  get seen(): string[] {
    return this.accepted.flatMap((batch) =>
      batch.kind === 'progress'
        ? [`progress ${String(batch.revision)}`]
        : batch.events.map(({ keyValue: { key, modRevision } }) => {
            return `${String(modRevision)}:${fromUtf8(key)}`;
          }),
    );
  }
}

/** A hub and the whole history behind it, standing for store and event reader. */
export class Bench {
  readonly history: RevisionEvents[] = [];
  readonly hub = new WatchHub({ revision: at(1), compactRevision: at(0) });
  readonly #last = new Map<string, KeyValue | undefined>();

  write(...revisions: readonly string[][]): void {
    const changes = revisions.map((keys) => this.#change(keys));
    this.hub.publish(changes, at(this.history.length + 1));
  }

  /** Adds revisions without publishing them, as a snapshot does. */
  miss(...revisions: readonly string[][]): void {
    for (const keys of revisions) this.#change(keys);
  }

  watch(range: KeyRange, startRevision: number, sink = new TestSink(), filter: WatchFilter = {}) {
    const request = { range, startRevision: at(startRevision), sink, filter };
    return { sink, watcher: this.hub.watch(request) };
  }

  /** Runs one catch-up slice. Returns false if no watcher is behind. */
  catchUp(revisionsMax = Infinity): boolean {
    const need = this.hub.nextCatchUp();
    if (need === undefined) return false;
    const from = need.fromRevision;
    const through = Math.min(this.history.length + 1, from + revisionsMax - 1);
    const changes = this.history.slice(Math.max(0, from - 2), through - 1);
    this.hub.provide(from, at(through), changes);
    return true;
  }

  #change(keys: readonly string[]): RevisionEvents {
    const revision = at(this.history.length + 2);
    const events = keys.map((name): WatchEvent => {
      // A key with a dash before it is deleted.
      const kind = name.startsWith('-') ? 'delete' : 'put';
      const key = name.replace('-', '');
      const keyValue = {
        key: utf8(key),
        value: utf8(kind === 'put' ? 'v' : ''),
        createRevision: revision,
        modRevision: revision,
        version: 1,
        leaseId: NO_ID,
      };
      const previous = this.#last.get(key);
      this.#last.set(key, kind === 'put' ? keyValue : undefined);
      return { kind, keyValue, previous };
    });
    const change = { revision, events };
    this.history.push(change);
    return change;
  }
}

/** Keys that begin with `text`. */
export const prefix = (text: string): KeyRange => ({
  start: utf8(text),
  end: prefixRangeEnd(utf8(text)),
});
/** One key. */
export const one = (text: string): KeyRange => ({ start: utf8(text), end: keyAfter(utf8(text)) });
/** Every key. */
export const all: KeyRange = { start: new Uint8Array(0), end: undefined };
