/**
 * The events that watchers hold of a large revision. Watchers that are given the same lists end
 * with the same object, so they share its memory and its encoding.
 */
import { pairBytes } from '../answer-size';
import type { WatchEvent } from '../kv';

/** The memory of an event's objects. */
const EVENT_OVERHEAD_BYTES = 256;

/** An immutable list of events. */
export class CollectedEvents {
  static readonly NONE = new CollectedEvents([], 0);

  readonly events: readonly WatchEvent[];
  /** About the memory that they take. */
  readonly bytes: number;
  readonly #longer = new WeakMap<readonly WatchEvent[], CollectedEvents>();
  #parts: { readonly leading: readonly WatchEvent[]; readonly last: CollectedEvents } | undefined;

  private constructor(events: readonly WatchEvent[], bytes: number) {
    this.events = events;
    this.bytes = bytes;
  }

  /** The collection that has `events` appended to this one's. */
  with(events: readonly WatchEvent[]): CollectedEvents {
    if (events.length === 0) return this;
    let longer = this.#longer.get(events);
    if (longer === undefined) {
      const bytes = events.reduce((sum, event) => sum + memoryOf(event), this.bytes);
      longer = new CollectedEvents(this.events.concat(events), bytes);
      this.#longer.set(events, longer);
    }
    return longer;
  }

  /** Splits off the last event. */
  split(): { readonly leading: readonly WatchEvent[]; readonly last: CollectedEvents } {
    this.#parts ??= {
      leading: this.events.slice(0, -1),
      last: CollectedEvents.NONE.with(this.events.slice(-1)),
    };
    return this.#parts;
  }
}

function memoryOf({ keyValue, previous }: WatchEvent): number {
  return pairBytes(keyValue) + pairBytes(previous) + EVENT_OVERHEAD_BYTES;
}
