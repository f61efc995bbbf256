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

  constructor(source: AsyncIterator<StorageWatchEvent>) {
    this.#source = source;
  }

  /** Waits for at least one event. Returns none at the end, and rejects if the source failed. */
  async take(): Promise<readonly StorageWatchEvent[]> {
    this.#fill();
    if (this.#events.length === 0) await this.#reading;
    const events = this.#events;
    this.#events = [];
    this.#bytes = 0;
    this.#fill();
    return events;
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
