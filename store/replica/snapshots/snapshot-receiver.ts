/**
 * Receives a snapshot into an engine beside the active one, as the sink that Raft's driver writes
 * to (R46). The engine is discarded unless the transfer succeeds.
 */
import { assert } from '../../../base/assert';
import type { SnapshotSink } from '../../../raft';
import { Serial } from '../../../base/async/serial';
import type { EngineSet, KvEngine } from '../../engine';
import { storeError } from '../../errors';
import { decodeFilesHeader, FileImport, StateImport } from '../../state';
import type { OpenedIndex, SnapshotHeader } from '../../state';
import type { StoreTuning } from '../../tuning';

/** The engine set to receive into, and the snapshot's header. */
export interface SnapshotReceiverOptions {
  readonly engines: EngineSet;
  readonly clusterId: string;
  readonly header: Uint8Array;
  readonly tuning?: StoreTuning | undefined;
  /** Why files are rejected, which makes the leader send records. */
  readonly filesRefusal?: string | undefined;
  /** Called once the state is complete and durable. */
  readonly onFinished: (receiver: SnapshotReceiver) => void;
}

/** A complete and durable state. */
export interface ReceivedState {
  readonly engine: KvEngine;
  /** The index that its check has built, if any. */
  readonly built: OpenedIndex | undefined;
}

/** A state that arrives as records or as files. One call at a time. */
interface Import {
  readonly header: SnapshotHeader;
  write(piece: Uint8Array): Promise<void>;
  finish(): Promise<ReceivedState>;
  discard(): Promise<void>;
}

/** Receives one snapshot. */
export class SnapshotReceiver implements SnapshotSink {
  readonly #import: Import;
  readonly #onFinished: (receiver: SnapshotReceiver) => void;
  readonly #serial = new Serial();
  /** Only until it is taken or discarded, since its index is large. */
  #state: ReceivedState | undefined;
  /** Set once: its engine is in use, or gone. */
  #ended: 'taken' | 'discarded' | undefined;
  #discarding: Promise<void> | undefined;

  /** Checks the header, and makes room for the state. */
  static async begin(options: SnapshotReceiverOptions): Promise<SnapshotReceiver> {
    const { header, filesRefusal, onFinished } = options;
    const files = decodeFilesHeader('a snapshot', header);
    if (files && filesRefusal !== undefined) {
      throw storeError('STORE_INVALID', `This member needs the records: ${filesRefusal}`);
    }
    const begun = files ? beginFiles(options, files) : beginRecords(options);
    return new SnapshotReceiver(await begun, onFinished);
  }

  private constructor(begun: Import, onFinished: SnapshotReceiverOptions['onFinished']) {
    this.#import = begun;
    this.#onFinished = onFinished;
  }

  /** What the header says. */
  get applied(): SnapshotHeader['applied'] {
    return this.#import.header.applied;
  }

  /** Whether its engine is discarded, or being discarded. */
  get isDiscarded(): boolean {
    return this.#ended === 'discarded';
  }

  write(chunk: Uint8Array): Promise<void> {
    return this.#serial.run(async () => {
      this.#checkGoingOn();
      await this.#import.write(chunk);
    });
  }

  async finish(): Promise<void> {
    try {
      await this.#serial.run(async () => {
        this.#checkGoingOn();
        this.#state = await this.#import.finish();
      });
    } catch (error) {
      await this.abort();
      throw error;
    }
    this.#checkGoingOn();
    this.#onFinished(this);
  }

  abort(): Promise<void> {
    if (this.#ended === 'taken') return Promise.resolve();
    this.#ended = 'discarded';
    this.#discarding ??= this.#discard();
    return this.#discarding;
  }

  /** The state belongs to the caller from now on. */
  take(): ReceivedState {
    const state = this.#state;
    assert(this.#ended === undefined, 'a received state is taken once');
    assert(state !== undefined, 'a received state is complete when it is taken');
    this.#ended = 'taken';
    this.#state = undefined;
    return state;
  }

  async #discard(): Promise<void> {
    // Wait for the write in flight. Its outcome no longer matters.
    await this.#serial.idle().catch(() => undefined);
    this.#state = undefined;
    await this.#import.discard();
  }

  #checkGoingOn(): void {
    if (this.#ended === undefined) return;
    throw storeError('STORE_STOPPED', 'Snapshot transfer aborted: no longer needed');
  }
}

async function beginFiles(
  { engines, clusterId, tuning }: SnapshotReceiverOptions,
  header: FileImport['header'],
): Promise<Import> {
  const files = await FileImport.begin(engines, clusterId, header);
  return {
    header,
    write: (piece) => files.write(piece),
    finish: () => files.finish(tuning),
    discard: () => files.discard(),
  };
}

async function beginRecords(options: SnapshotReceiverOptions): Promise<Import> {
  const { engines } = options;
  const engine = await engines.create();
  try {
    const records = new StateImport({ ...options, engine });
    return {
      header: records.header,
      write: (piece) => records.write(piece),
      finish: () => records.finish().then((built) => ({ engine, built })),
      discard: () => records.idle().then(() => engines.discard(engine)),
    };
  } catch (error) {
    await engines.discard(engine);
    throw error;
  }
}
