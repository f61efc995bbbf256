/**
 * Keeps the file `synced-end` up to date in the background (R70). It overwrites one allocated
 * block, which costs the device 4 KiB and no commit of the file system's journal. It does not use
 * `writeAndSync`, so that no batch of the log queues behind it.
 */
import { isOutOfDescriptors } from '../../base/descriptor-shares';
import { isNoSpace } from '../../base/no-space';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Disk, DiskFile } from '../../base/ports/disk';
import { BLOCK_BYTES } from './record';
import { encodeSlot, SLOTS, SYNCED_END, type SyncedEnd } from './synced-end';

/** Leaves half of the 100 ms of R70 for the sync itself. */
const DELAY_MS = 50;
const NO_SPACE_RETRY_MS = 1_000;

/** The log whose end an {@link EndRecorder} records. */
export interface EndRecorderOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly clock: Clock;
  /** The last batch whose sync has returned. */
  readonly synced: () => SyncedEnd;
  /** Called for any error other than a shortage: the process must end (R61). */
  readonly onFailure: (error: unknown) => void;
}

/** Writes one slot at a time. The file is created by the first write. */
export class EndRecorder {
  readonly #options: EndRecorderOptions;
  #file: DiskFile | undefined;
  /** The writes since the open that have become durable. */
  #count = 0;
  /** Set from a request until its write begins. */
  #isDue = false;
  #cancelTimer: Cancel | undefined;
  #written: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(options: EndRecorderOptions) {
    this.#options = options;
  }

  /** Records what is synced by then, after `delayMs` or with an earlier request. */
  request(delayMs = DELAY_MS): void {
    if (this.#isDue || this.#isStopped) return;
    this.#isDue = true;
    this.#cancelTimer?.();
    this.#cancelTimer = this.#options.clock.after(delayMs, () => this.#enqueue());
  }

  /** Begins no more writes. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Writes what is due without further delay, and closes the file. */
  async close(): Promise<void> {
    this.#cancelTimer?.();
    this.#enqueue();
    await this.#written;
    this.stop();
    await this.#file?.close();
  }

  #enqueue(): void {
    this.#written = this.#written.then(() => this.#writeIfDue());
  }

  async #writeIfDue(): Promise<void> {
    if (!this.#isDue || this.#isStopped) return;
    this.#isDue = false;
    try {
      await this.#write();
    } catch (error) {
      // A full disk must not stop a member (R67). The next attempt writes the whole slot again.
      if (isNoSpace(error) || isOutOfDescriptors(error)) {
        this.request(NO_SPACE_RETRY_MS);
        return;
      }
      this.stop();
      this.#options.onFailure(error);
    }
  }

  async #write(): Promise<void> {
    const { disk, directory, synced } = this.#options;
    this.#file ??= await disk.open(`${directory}/${SYNCED_END}`, { create: true });
    // The first write allocates all slots. The segment of this start supersedes what they held.
    const isFirst = this.#count === 0;
    const bytes = new Uint8Array(isFirst ? SLOTS * BLOCK_BYTES : BLOCK_BYTES);
    encodeSlot(bytes, synced());
    await this.#file.writeAt((this.#count % SLOTS) * BLOCK_BYTES, bytes);
    await this.#file.sync();
    if (isFirst) await disk.syncDirectory(directory);
    this.#count += 1;
  }
}
