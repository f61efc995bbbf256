/** Looks for corruption in a state that is in use, and records it (S7). */
import type { KvEngine } from '../../engine';
import { storeError, type StoreError } from '../../errors';
import { putDamaged, RecordWriter, type AppliedRecord } from '../../mvcc';
import type { ChoreQueue } from '../chore-queue';
import type { StateExport } from '../snapshot/state-export';
import { ReceivedCheck } from './received-check';
import { scrubState } from './scrub';

type Pause = (bytes: number) => Promise<void>;

/** The parts of a state that it works on. */
export interface StateChecksOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly applied: () => AppliedRecord;
  readonly retainedRevision: () => number;
  readonly isClosed: () => boolean;
  readonly export: () => StateExport;
  /** Called after a scrub, with how much larger the files were than the records. */
  readonly onExcess: (bytes: number) => void;
}

/** Each check calls `pause` after each piece, and fails with `STORE_CORRUPT` on a mismatch. */
export class StateChecks {
  /** For a state that came as files, whose blocks were verified as they arrived. */
  readonly received: ReceivedCheck;
  readonly #options: StateChecksOptions;
  readonly #scrubbed = new Set<StateExport>();

  constructor(options: StateChecksOptions) {
    this.#options = options;
    const check = async (pause: Pause): Promise<number> =>
      this.#checkRecords(pause, await options.engine.sizeBytes());
    this.received = new ReceivedCheck({
      ...options,
      check: (pause) => check(pause).finally(() => this.#throwIfReplaced()),
    });
  }

  /** See `KvEngine.damage`. */
  get engineDamage(): StoreError | undefined {
    return this.#options.engine.damage;
  }

  /** Whether a scrub is reading an earlier state. */
  get pinsRemoved(): boolean {
    const { revision, compactRevision } = this.#options.applied();
    return [...this.#scrubbed].some(
      ({ view }) =>
        view.retainedRevision !== this.#options.retainedRevision() ||
        view.revision !== revision ||
        view.compactRevision !== compactRevision,
    );
  }

  /** Verifies the files and all records, and gives the bytes read. An abort is `STORE_STOPPED`. */
  async scrub(pause: Pause, signal?: AbortSignal): Promise<number> {
    const fileBytes = await this.#checkFiles(pause, 'all');
    return fileBytes + (await this.#checkRecords(pause, fileBytes, signal));
  }

  /** Verifies the files that were used since the last call. */
  usedFiles(pause: Pause): Promise<number> {
    return this.#checkFiles(pause, 'used');
  }

  /** See `KvEngine.checkMergedFiles`. */
  async mergedFiles(): Promise<number> {
    return (await this.#options.engine.checkMergedFiles?.()) ?? 0;
  }

  /** Whether the start has left files to verify. */
  get isVerifying(): boolean {
    return this.#options.engine.isVerifying === true;
  }

  /** See `KvEngine.verified`. */
  async verified(pause: Pause): Promise<void> {
    await this.#options.engine.verified?.(pause);
  }

  /** Durably marks the state as corrupt, so that every later open fails. */
  async markCorrupt({ message }: StoreError): Promise<void> {
    const { engine, serial } = this.#options;
    const write = async (): Promise<void> => {
      const batch = engine.batch();
      putDamaged(new RecordWriter(), batch, message);
      await batch.write({ sync: true });
    };
    // After a failed apply the queue runs nothing more, so write directly.
    await serial.run(write).catch(write);
  }

  async #checkRecords(pause: Pause, fileBytes: number, signal?: AbortSignal): Promise<number> {
    const { engine, onExcess } = this.#options;
    this.#throwIfReplaced();
    const source = this.#options.export();
    this.#scrubbed.add(source);
    signal?.addEventListener('abort', () => source.close());
    const stateBytes = await scrubState(source, engine.location, pause).finally(() =>
      this.#scrubbed.delete(source),
    );
    onExcess(fileBytes - stateBytes);
    return stateBytes;
  }

  /** The files of a replaced state are being deleted, which is not corruption. */
  #checkFiles(pause: Pause, scope: 'all' | 'used'): Promise<number> {
    return this.#options.engine.checkFiles(pause, scope).finally(() => this.#throwIfReplaced());
  }

  #throwIfReplaced(): void {
    if (!this.#options.isClosed()) return;
    throw storeError('STORE_STOPPED', 'Read aborted: the state was replaced');
  }
}
