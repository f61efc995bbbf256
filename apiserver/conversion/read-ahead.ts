/** Reads a watch while its consumer waits for a webhook, so that a burst becomes one batch. */
import type { StorageWatchEvent } from '../storage';
import { BATCH_BYTES } from './version-reader';

/** Bookmarks count too, so that the buffer of a stalled consumer is bounded. */
const BOOKMARK_BYTES = 1024;

/** Buffers at most one batch; beyond that the watch's own queue and its limits apply. */
export class ReadAhead {
  readonly #source: AsyncIterator<StorageWatchEvent>;
  #events: StorageWatchEvent[] = [];
  #bytes = 0;
  /** The last read, which is kept if the source has ended or failed. */
  #reading: Promise<void> | undefined;
  #isConsumerWaiting = false;
  /** A callback, and how many calls of `take` must pass before the one that runs it. */
  #mark: { readonly reached: () => void; takes: number } | undefined;

  constructor(source: AsyncIterator<StorageWatchEvent>) {
    this.#source = source;
  }

  /** Waits for at least one event. Returns none at the end, and rejects if the source failed. */
  async take(): Promise<readonly StorageWatchEvent[]> {
    if (this.#mark !== undefined && this.#mark.takes-- === 0) this.#mark.reached();
    this.#isConsumerWaiting = true;
    this.#fill();
    if (this.#events.length === 0) await this.#reading;
    this.#isConsumerWaiting = false;
    const events = this.#events;
    this.#events = [];
    this.#bytes = 0;
    this.#fill();
    return events;
  }

  /** Calls `reached` when the consumer has handled all events so far, and asks for more. */
  mark(reached: () => void): void {
    const isEmpty = this.#events.length === 0;
    if (this.#isConsumerWaiting && isEmpty) reached();
    else this.#mark = { reached, takes: this.#isConsumerWaiting || isEmpty ? 0 : 1 };
  }

  #fill(): void {
    if (this.#reading !== undefined || this.#bytes >= BATCH_BYTES) return;
    this.#reading = this.#source.next().then((result) => {
      if (result.done === true) return;
      const event = result.value;
      this.#events.push(event);
      this.#bytes += event.kind === 'bookmark' ? BOOKMARK_BYTES : event.object.json.length;
      this.#reading = undefined;
      this.#fill();
    });
    // `take` reports the failure after the events that preceded it.
    this.#reading.catch(() => undefined);
  }
}
