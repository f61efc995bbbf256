/** Looks for corruption in a state that is in use, and records it (S7). */
import type { KvEngine } from '../../engine';
import { isCorruption, storeError, type StoreError } from '../../errors';
import {
  decodeWalId,
  META_KEYS,
  putDamaged,
  putWalId,
  RecordWriter,
  type IndexReader,
} from '../../mvcc';
import type { ChoreQueue } from '../chore-queue';
import type { StateExport } from '../snapshot/state-export';
import { ReceivedCheck } from './received-check';
import { scrubState } from './scrub';

type Pause = (bytes: number) => Promise<void>;

/** The parts of a state that it works on. */
export interface StateChecksOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly index: IndexReader;
  readonly isClosed: () => boolean;
  readonly export: () => StateExport;
}

/** Each check calls `pause` after each piece, and fails with `STORE_CORRUPT` on a mismatch. */
export class StateChecks {
  /** For a state that came as files, whose blocks were verified as they arrived. */
  readonly received: ReceivedCheck;
  hasFailedScrub = false;
  readonly #options: StateChecksOptions;

  constructor(options: StateChecksOptions) {
    this.#options = options;
    this.received = new ReceivedCheck({
      ...options,
      check: (pause) => this.#checkRecords(pause).finally(() => this.#throwIfReplaced()),
    });
  }

  /** See `KvEngine.damage`. */
  get engineDamage(): StoreError | undefined {
    return this.#options.engine.damage;
  }

  /** Verifies the files and all records, and gives the bytes read. An abort is `STORE_STOPPED`. */
  async scrub(pause: Pause, signal?: AbortSignal): Promise<number> {
    try {
      const fileBytes = await this.#checkFiles(pause);
      return fileBytes + (await this.#checkRecords(pause, signal));
    } catch (error) {
      this.hasFailedScrub ||= isCorruption(error);
      throw error;
    }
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

  /** The WAL with which this state has run as a sole voter's. No transfer or backup carries it. */
  ownLogId(): string | undefined {
    const { engine } = this.#options;
    const value = engine.getSync(META_KEYS.walId);
    return value && decodeWalId(engine.location, value);
  }

  /** The write needs no sync: the engine keeps it whenever it keeps a later batch (S3). */
  noteOwnLogId(logId: string): Promise<void> {
    const { engine, serial } = this.#options;
    return serial.run(async () => {
      const batch = engine.batch();
      putWalId(new RecordWriter(), batch, logId);
      await batch.write({ sync: false });
    });
  }

  async #checkRecords(pause: Pause, signal?: AbortSignal): Promise<number> {
    const { engine, index } = this.#options;
    this.#throwIfReplaced();
    const source = this.#options.export();
    signal?.addEventListener('abort', () => source.close());
    return scrubState(source, index, engine.location, pause);
  }

  /** The files of a replaced state are being deleted, which is not corruption. */
  #checkFiles(pause: Pause): Promise<number> {
    return this.#options.engine.checkFiles(pause).finally(() => this.#throwIfReplaced());
  }

  #throwIfReplaced(): void {
    if (!this.#options.isClosed()) return;
    throw storeError('STORE_STOPPED', 'Read aborted: the state was replaced');
  }
}
