/**
 * Reserves disk space for votes (R67). A segment is allocated before use, and the next one, the
 * spare, while it fills. Once there is no space for a spare, the rest of the active segment is kept
 * for votes: appends stop, voting continues. Allocation is retried with exponential backoff.
 *
 * A state machine that runs out of space first stops the appends too, and gets the spare's space.
 *
 *        ┌── no space for a spare ──┐
 *       ok                       noSpace
 *        └──── spare is created ────┘
 *
 * A member that starts on a full disk trims its last segment, and creates one just large enough for
 * the last batch and some votes. Without space for that copy, the log does not open until space is
 * freed, and loses nothing.
 */
import { backoff } from '../../base/backoff';
import { isNoSpace } from '../../base/no-space';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { SegmentFiles } from './segment-files';

/** Whether the log has space for entries. */
export type ReserveState = 'ok' | 'noSpace';

/** Writes are rejected until the next try, which under a quota writes a part of a segment. */
const RETRY_MS = { first: 500, max: 4_000 };
const WRITER_POLL_MS = 2;

export interface ReserveOptions {
  readonly files: SegmentFiles;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: string;
  /** Removes the retained log; resolves to whether that freed anything (R113). */
  readonly freeSpace: () => Promise<boolean>;
  /** Called for any error other than a full disk: the process must end (R61). */
  readonly onFailure: (error: unknown) => void;
}

/** Keeps a spare segment ready, and reports when there is no space for one. */
export class Reserve {
  readonly #options: ReserveOptions;
  readonly #listeners = new Set<(state: ReserveState) => void>();
  readonly #closing = new AbortController();
  #state: ReserveState = 'ok';
  #hasSpare = false;
  #yields = 0;
  #building: Promise<void> | undefined;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  get state(): ReserveState {
    return this.#state;
  }

  /** Whether the next segment is already allocated. */
  get hasSpare(): boolean {
    return this.#hasSpare;
  }

  /** Subscribes to state changes; returns an unsubscribe function. */
  watch(tell: (state: ReserveState) => void): () => void {
    this.#listeners.add(tell);
    return () => this.#listeners.delete(tell);
  }

  /** Builds the spare in the background if there is none. */
  prepare(): void {
    this.#build().catch((error: unknown) => this.#options.onFailure(error));
  }

  /** Waits for a spare that is being built; false if there is no space for one. */
  async ensure(): Promise<boolean> {
    if (!this.#hasSpare && this.#state === 'ok') await this.#build();
    return this.#hasSpare;
  }

  /** Records that the spare was used for a segment, or has become too small for one. */
  take(): void {
    this.#hasSpare = false;
  }

  /** Enters `noSpace` after a spare or an oversized segment could not be allocated. */
  lacksSpace(): void {
    if (this.#state === 'noSpace') return;
    mark('no space entered');
    this.#options.logger.error('no space left for a WAL segment: rejecting writes, still voting', {
      directory: this.#options.directory,
    });
    this.#enterNoSpace();
  }

  /**
   * Enters `noSpace` until it is cancelled, and removes the spare. `writer` tells whether a write
   * may be about to use it, or whether votes need it because the active segment is full.
   */
  yieldSpace(writer: () => 'busy' | 'full' | 'idle'): Cancel {
    this.#yields += 1;
    this.#enterNoSpace();
    this.#removeSpare(writer).catch((error: unknown) => this.#options.onFailure(error));
    return () => void (this.#yields -= 1);
  }

  /** Stops retrying, and waits for a spare that is being built. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#building?.catch(() => undefined);
  }

  #enterNoSpace(): void {
    if (this.#state === 'noSpace') return;
    this.#become('noSpace');
    this.#options.freeSpace().catch(this.#options.onFailure);
    void this.#retry();
  }

  async #removeSpare(writer: () => 'busy' | 'full' | 'idle'): Promise<void> {
    const { clock, files } = this.#options;
    const { signal } = this.#closing;
    const isWanted = (): boolean => this.#yields > 0 && !signal.aborted;
    while (isWanted() && (this.#building !== undefined || writer() === 'busy')) {
      await delay(clock, WRITER_POLL_MS, signal);
    }
    if (!isWanted() || !this.#hasSpare || writer() === 'full') return;
    this.#hasSpare = false;
    await (this.#building = files.remove('spare').finally(() => (this.#building = undefined)));
  }

  #build(): Promise<void> {
    if (this.#hasSpare || this.#yields > 0) return Promise.resolve();
    this.#building ??= this.#buildSpare().finally(() => (this.#building = undefined));
    return this.#building;
  }

  async #buildSpare(): Promise<void> {
    try {
      await this.#options.files.buildSpare();
      this.#hasSpare = true;
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      if (await this.#options.freeSpace()) await this.#buildSpare();
      else this.lacksSpace();
    }
  }

  async #retry(): Promise<void> {
    const { clock, logger, directory, onFailure } = this.#options;
    const { signal } = this.#closing;
    for (let doublings = 1; ;) {
      await delay(clock, backoff(RETRY_MS, doublings++), signal);
      if (signal.aborted) return;
      await this.#build().catch(onFailure);
      // The state machine watches the disk meanwhile, and this is to follow it soon.
      if (this.#yields > 0) doublings = 0;
      else if (this.#hasSpare) break;
    }
    mark('no space left behind');
    logger.info('WAL disk space is available again', { directory });
    this.#become('ok');
  }

  #become(state: ReserveState): void {
    this.#state = state;
    for (const tell of [...this.#listeners]) tell(state);
  }
}
