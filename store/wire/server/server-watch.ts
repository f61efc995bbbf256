/**
 * One watch of a client on a replica. It accepts a batch only while its window and the link have
 * room. Otherwise its position stays (S33), and it catches up from history later. A slow watch
 * therefore delays neither the other watches on the link nor the store (S38).
 */
import type { StoreError } from '../../errors';
import type { Revision, WatchBatch, WatchEvent } from '../../kv';
import { eventBytes, eventsBytes, WIRE_LIMITS } from '../flow-control';
import type { ServerBody } from '../messages';
import type { WatchEvents } from './watch-outbox';
import type { WatchHandle, WatchSink } from './watch-source';
import { toWireFailure } from '../wire-failure';
import type { Traced } from '../../load/request-trace';

/** What a watch needs of its connection. */
export interface WatchOutlet {
  /** Whether the link holds more than it should. */
  isCongested(): boolean;
  write(id: number, body: ServerBody): void;
  writeEvents(watchId: number, part: WatchEvents): void;
  /** Reports that all up to `revision` was written on a watch, for `requestId` (0: unprompted). */
  writeProgress(requestId: number, watchId: number, revision: Revision): void;
  /** The store has ended the watch. */
  forget(watchId: number): void;
}

/** The sending end of a watch. */
export class ServerWatch implements WatchSink {
  readonly takesParts = true;
  readonly #id: number;
  readonly #outlet: WatchOutlet;
  readonly #fragments: boolean;
  readonly #trace: Traced['trace'];
  #handle: WatchHandle | undefined;
  /** May be below 0 by one batch. */
  #windowBytes: number = WIRE_LIMITS.watchWindowBytes;
  /** A batch was rejected, so the store waits for `resume`. */
  #isBlocked = false;
  /** The unwritten remainder of a large batch that was accepted. */
  #rest: (WatchEvents & { readonly from: number }) | undefined;
  /** Whether the last batch has announced more of its revision. */
  #isInRevision = false;
  readonly #asked: { readonly requestId: number; readonly revision: Revision }[] = [];

  constructor(id: number, outlet: WatchOutlet, options: Traced & { readonly fragments: boolean }) {
    this.#trace = options.trace;
    this.#id = id;
    this.#outlet = outlet;
    this.#fragments = options.fragments;
  }

  /** Gives the watch its store; the store may already have offered. */
  attach(handle: WatchHandle): void {
    this.#handle = handle;
  }

  offer(batch: WatchBatch): boolean {
    if (this.#rest !== undefined || !this.#hasWindow() || this.#outlet.isCongested()) {
      this.#isBlocked = true;
      return false;
    }
    if (batch.kind === 'events')
      this.#writeEvents(batch.revision, batch.events, batch.more === true);
    else this.#writeProgress(batch.revision);
    return true;
  }

  end(error: StoreError): void {
    this.#trace?.closeWatch(error.code);
    this.#outlet.forget(this.#id);
    this.#outlet.write(this.#id, { kind: 'watchEnded', failure: toWireFailure(error) });
  }

  /** The consumer took this much. */
  credit(bytes: number): void {
    this.#windowBytes = Math.min(this.#windowBytes + bytes, WIRE_LIMITS.watchWindowBytes);
    this.unblock();
  }

  /** There may be room again. */
  unblock(): void {
    this.#writeRest();
    if (!this.#isBlocked || this.#rest !== undefined || !this.#hasWindow()) return;
    this.#isBlocked = false;
    this.#handle?.resume();
  }

  /** Responds to `requestId` once everything up to `revision` was written. */
  progressAt(requestId: number, revision: Revision): void {
    this.#asked.push({ requestId, revision });
    this.#handle?.progressAt(revision);
  }

  close(): void {
    this.#trace?.closeWatch();
    this.#handle?.close();
  }

  /** Whether events may be sent. A client that awaits a whole revision returns no credit before. */
  #hasWindow(): boolean {
    return this.#windowBytes > 0 || (this.#isInRevision && !this.#fragments);
  }

  #writeEvents(revision: Revision, events: readonly WatchEvent[], more: boolean): void {
    this.#isInRevision = more;
    const bytes = eventsBytes(events);
    this.#trace?.streamed(bytes);
    if (bytes <= WIRE_LIMITS.eventsPartBytes) {
      this.#windowBytes -= bytes;
      this.#outlet.writeEvents(this.#id, { revision, events, more });
      return;
    }
    this.#rest = { revision, events, more, from: 0 };
    this.#writeRest();
  }

  /**
   * Writes parts while the link has room. The window applies only to a client that consumes
   * fragments, because any other cannot return credit before it has the last part.
   */
  #writeRest(): void {
    while (this.#rest !== undefined && !this.#outlet.isCongested()) {
      if (this.#fragments && this.#windowBytes <= 0) return;
      const { revision, events, from } = this.#rest;
      let to = from;
      let bytes = 0;
      for (; to < events.length; to++) {
        const size = eventBytes(events[to] as WatchEvent);
        if (to > from && bytes + size > WIRE_LIMITS.eventsPartBytes) break;
        bytes += size;
      }
      const more = to < events.length || this.#rest.more;
      this.#rest = to < events.length ? { ...this.#rest, from: to } : undefined;
      this.#windowBytes -= bytes;
      this.#outlet.writeEvents(this.#id, { revision, events: events.slice(from, to), more });
    }
  }

  #writeProgress(revision: Revision): void {
    let isAnswer = false;
    for (let i = 0; i < this.#asked.length; i++) {
      const asked = this.#asked[i];
      if (asked === undefined || asked.revision > revision) continue;
      isAnswer = true;
      this.#asked.splice(i--, 1);
      this.#outlet.writeProgress(asked.requestId, this.#id, asked.revision);
    }
    if (!isAnswer) this.#outlet.writeProgress(0, this.#id, revision);
  }
}
