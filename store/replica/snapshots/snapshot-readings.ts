/**
 * Snapshot downloads by clients. Each pins the data that is overwritten meanwhile, so their number
 * is limited, and each ends when its reader is idle for long or after an hour.
 */
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { ExportContent } from '../../state';
import type { SnapshotReading } from '../../wire';
import type { WorkBudget } from '../maintenance/work-budget';

/** Limits of snapshot downloads. */
export const READING_LIMITS = {
  readingsMax: 4,
  pieceBytes: 512 * 1024,
  /** How long a reader may neither receive its piece nor ask for the next one. */
  silenceMs: 30_000,
  durationMs: 60 * 60 * 1_000,
  /** The time that a rebuilt member has to open its state and rejoin. */
  rejoinMs: 60_000,
} as const;

interface StateMeta {
  readonly applied: { readonly revision: Revision };
  readonly header: Uint8Array;
}

/** The part of `StateExport` that a download uses. */
export interface StateSource {
  readonly estimatedBytes?: number;
  meta(): Promise<StateMeta>;
  next(bytesMax: number): Promise<Uint8Array | undefined>;
  close(): void;
}

export interface SnapshotReadingsOptions {
  readonly clock: Clock;
  /** Exports the current state. */
  readonly exportState: (content: ExportContent) => StateSource;
  /** Set while the current state must not be sent, and resolves after its check (S75). */
  readonly pendingCheck?: (signal: AbortSignal) => Promise<void> | undefined;
  /** Keeps the log for a member that rebuilds its state (R113). */
  readonly holdLog?: () => Cancel | undefined;
  /** Summarizes the log, for a backup (S91) and for a member that rebuilds its state (R72). */
  readonly history?: (() => Uint8Array) | undefined;
  /** Without it, downloads do not yield to other clients. */
  readonly budget?: WorkBudget;
  /** Called when a download finds corruption (S7). */
  readonly onDamage: (error: StoreError) => void;
}

/** A member's open snapshot downloads. */
export class SnapshotReadings {
  readonly #options: SnapshotReadingsOptions;
  readonly #open = new Set<StateSource | TimedReading>();
  readonly #stopping = new AbortController();

  constructor(options: SnapshotReadingsOptions) {
    this.#options = options;
  }

  /** Begins to read the present state. */
  async open(content: ExportContent = 'backup'): Promise<SnapshotReading> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const check = this.#options.pendingCheck?.(signal);
      if (check === undefined) break;
      await check.catch((error: unknown) => {
        this.#tell(error);
        if (!signal.aborted) throw error;
      });
    }
    if (signal.aborted) {
      throw storeError('STORE_STOPPED', 'Snapshot download failed: the member is shutting down');
    }
    const { readingsMax } = READING_LIMITS;
    if (this.#open.size >= readingsMax) {
      throw storeError(
        'STORE_OVERLOADED',
        `Too many concurrent snapshot downloads (limit ${readingsMax}): try again later`,
      );
    }
    const { clock, exportState, holdLog, history, budget } = this.#options;
    const source = exportState(content);
    const next: Owner['next'] = () => source.next(READING_LIMITS.pieceBytes);
    const releaseLog = content === 'whole' ? holdLog?.() : undefined;
    this.#open.add(source);
    try {
      const state = await source.meta();
      const meta = { ...state, history: history?.() };
      const reading = new TimedReading(clock, source, meta, {
        onClosed: () => {
          this.#open.delete(reading);
          if (releaseLog === undefined) return;
          void delay(clock, READING_LIMITS.rejoinMs, this.#stopping.signal).then(releaseLog);
        },
        onError: (error) => this.#tell(error),
        next: budget?.paced(next) ?? next,
      });
      // A stop may have closed the source meanwhile.
      if (this.#open.has(source)) this.#open.add(reading);
      else reading.close();
      return reading;
    } catch (error) {
      releaseLog?.();
      this.#tell(error);
      throw error;
    } finally {
      this.#open.delete(source);
    }
  }

  /** Closes all downloads, and rejects later ones. */
  stop(): void {
    this.#stopping.abort();
    for (const reading of [...this.#open]) reading.close();
    this.#open.clear();
  }

  #tell(error: unknown): void {
    if (isStoreError(error) && error.code === 'STORE_CORRUPT') this.#options.onDamage(error);
  }
}

interface Owner {
  next(): Promise<Uint8Array | undefined>;
  onClosed(): void;
  onError(error: unknown): void;
}

/** One download, with its idle and total timeouts. */
class TimedReading implements SnapshotReading {
  readonly revision: Revision;
  readonly header: Uint8Array;
  readonly history: Uint8Array | undefined;
  readonly #clock: Clock;
  readonly #source: StateSource;
  readonly #owner: Owner;
  readonly #cancelDuration: Cancel;
  #cancelSilence: Cancel;
  #ending: string | undefined;

  constructor(
    clock: Clock,
    source: StateSource,
    meta: StateMeta & Pick<SnapshotReading, 'history'>,
    owner: Owner,
  ) {
    this.#clock = clock;
    this.#source = source;
    this.#owner = owner;
    this.revision = meta.applied.revision;
    this.header = meta.header;
    this.history = meta.history;
    const { durationMs } = READING_LIMITS;
    this.#cancelDuration = clock.after(durationMs, () =>
      this.#end(`timed out after ${durationMs} ms`),
    );
    this.#cancelSilence = this.#expectReader();
  }

  get estimatedBytes(): number {
    return this.#source.estimatedBytes ?? 0;
  }

  async next(progress?: () => number | undefined): Promise<Uint8Array | undefined> {
    this.#cancelSilence();
    if (this.#ending !== undefined) {
      throw storeError('STORE_STOPPED', `Snapshot download aborted: ${this.#ending}`);
    }
    try {
      const piece = await this.#owner.next();
      if (piece === undefined) this.close();
      return piece;
    } catch (error) {
      this.close();
      this.#owner.onError(error);
      throw error;
    } finally {
      this.#cancelSilence = this.#expectReader(progress);
    }
  }

  close(): void {
    this.#end('already closed');
  }

  #expectReader(progress?: () => number | undefined): Cancel {
    const { silenceMs } = READING_LIMITS;
    if (this.#ending !== undefined) return () => undefined;
    const before = progress?.();
    return this.#clock.after(silenceMs, () => {
      if (progress?.() !== before) this.#cancelSilence = this.#expectReader(progress);
      else this.#end(`the client was idle for ${silenceMs} ms`);
    });
  }

  #end(reason: string): void {
    if (this.#ending !== undefined) return;
    this.#ending = reason;
    this.#cancelDuration();
    this.#cancelSilence();
    this.#source.close();
    this.#owner.onClosed();
  }
}
