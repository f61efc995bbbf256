/**
 * Receives a snapshot into an engine beside the active one, as the sink that Raft's driver writes
 * to (R46). The engine is discarded unless the transfer succeeds.
 */
import { assert } from '../../../base/assert';
import type { SnapshotSink } from '../../../raft';
import { Serial } from '../../../base/async/serial';
import type { EngineSet, KvEngine } from '../../engine';
import { storeError } from '../../errors';
import { StateImport } from '../../state';

/** The engine set to receive into, and the snapshot's header. */
export interface SnapshotReceiverOptions {
  readonly engines: EngineSet;
  readonly clusterId: string;
  readonly header: Uint8Array;
  /** Called once the state is complete and durable. */
  readonly onFinished: (receiver: SnapshotReceiver) => void;
}

/** Receives one snapshot. */
export class SnapshotReceiver implements SnapshotSink {
  /** The engine being filled. */
  readonly engine: KvEngine;
  readonly #engines: EngineSet;
  readonly #import: StateImport;
  readonly #onFinished: (receiver: SnapshotReceiver) => void;
  readonly #serial = new Serial();
  /** Set once: its engine is in use, or gone. */
  #ended: 'taken' | 'discarded' | undefined;
  #discarding: Promise<void> | undefined;

  /** Creates the engine and checks the header. On failure it removes the engine again. */
  static async begin(options: SnapshotReceiverOptions): Promise<SnapshotReceiver> {
    const engine = await options.engines.create();
    try {
      return new SnapshotReceiver(options, engine);
    } catch (error) {
      await options.engines.discard(engine);
      throw error;
    }
  }

  private constructor(options: SnapshotReceiverOptions, engine: KvEngine) {
    const { engines, clusterId, header, onFinished } = options;
    this.engine = engine;
    this.#engines = engines;
    this.#onFinished = onFinished;
    this.#import = new StateImport({ engine, clusterId, header });
  }

  /** What the header says. */
  get applied(): StateImport['header']['applied'] {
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
        await this.#import.finish();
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

  /** The engine belongs to the caller from now on. */
  take(): void {
    assert(this.#ended === undefined, 'a received state is taken once');
    this.#ended = 'taken';
  }

  async #discard(): Promise<void> {
    // Wait for the write in flight. Its outcome no longer matters.
    await this.#serial.idle().catch(() => undefined);
    await this.#import.idle();
    await this.#engines.discard(this.engine);
  }

  #checkGoingOn(): void {
    if (this.#ended === undefined) return;
    throw storeError('STORE_STOPPED', 'Snapshot transfer aborted: no longer needed');
  }
}
