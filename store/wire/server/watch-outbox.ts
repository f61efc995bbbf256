/**
 * Collects one turn's watch output on a connection, so that one message serves all watches that
 * share a list of events. Each watch's order is preserved: it never joins a list that precedes one
 * it already has, and events and progress are never collected at the same time.
 */
import type { MessageBuffer } from '../../../base/protobuf';
import type { Revision } from '../../kv';
import { eventsBytes, WIRE_LIMITS } from '../flow-control';
import type { ServerBody } from '../messages';
import { writeServerMessage } from '../codec/server-codec';

/** A part of what a watch gets; with `more` the rest of its revision follows. */
export type WatchEvents = Pick<
  Extract<ServerBody, { readonly kind: 'events' }>,
  'revision' | 'events' | 'more'
>;

interface EventsGroup extends WatchEvents {
  readonly kind: 'events';
  readonly watchIds: number[];
  readonly place: number;
}

/** Collects until {@link WatchOutbox.flush}. */
export class WatchOutbox {
  readonly #writer: MessageBuffer;
  /** By the list of events, in the order in which they will be written. */
  readonly #events = new Map<WatchEvents['events'], EventsGroup>();
  /** The position of each watch's newest list, recorded only if it is not the first. */
  readonly #places = new Map<number, number>();
  #eventsBytes = 0;
  /** Progress notifications by request id. */
  readonly #progress = new Map<number, { revision: Revision; watchIds: number[] }>();

  constructor(writer: MessageBuffer) {
    this.#writer = writer;
  }

  /** About the size of what is collected. */
  get bytes(): number {
    return this.#eventsBytes;
  }

  addEvents(watchId: number, part: WatchEvents): void {
    if (this.#progress.size > 0) this.flush();
    let group = this.#events.get(part.events);
    // A watch that started in the middle of a list already has a later list with the remainder.
    const isLate = group !== undefined && group.place < (this.#places.get(watchId) ?? 0);
    // What is only collected cannot leave yet, so it must stay small (S38).
    const isFull = group === undefined && this.#eventsBytes > WIRE_LIMITS.frameBytesSoft;
    if (isLate || isFull) this.flush();
    if (group === undefined || isLate) {
      const { revision, events, more } = part;
      group = { kind: 'events', revision, events, more, watchIds: [], place: this.#events.size };
      this.#eventsBytes += eventsBytes(part.events);
      this.#events.set(part.events, group);
    }
    group.watchIds.push(watchId);
    if (group.place > 0) this.#places.set(watchId, group.place);
  }

  addProgress(requestId: number, watchId: number, revision: Revision): void {
    const group = this.#progress.get(requestId);
    if (group?.revision === revision) {
      group.watchIds.push(watchId);
      return;
    }
    if (group !== undefined || this.#events.size > 0) this.flush();
    this.#progress.set(requestId, { revision, watchIds: [watchId] });
  }

  /** Writes all that was collected. */
  flush(): void {
    // Every response calls this, and clearing a map allocates even if it is empty.
    if (this.#events.size > 0) {
      for (const group of this.#events.values()) writeServerMessage(this.#writer, 0, group);
      this.#events.clear();
      this.#places.clear();
      this.#eventsBytes = 0;
    }
    if (this.#progress.size > 0) {
      for (const [requestId, group] of this.#progress) {
        writeServerMessage(this.#writer, requestId, { kind: 'progress', ...group });
      }
      this.#progress.clear();
    }
  }
}
