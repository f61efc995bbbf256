/** Streams a state as its engine's files, while applies continue (S74). */
import { FileStreamReader, type EngineSet, type KvEngine, type OutgoingFiles } from '../../engine';
import { storeError } from '../../errors';
import { corrupt, decodeClusterId, decodeMetaCounter, META_KEYS } from '../../mvcc';
import type { ChoreQueue } from '../chore-queue';
import type { Retainer } from '../retained/retainer';
import {
  decodeFilesHeader,
  encodeFilesHeader,
  type FilesHeader,
  type SnapshotHeader,
} from './snapshot-format';

/** The parts of a state that an export of files works on. */
export interface FileSource {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  /** Files that hold erased data must not be kept or sent on. */
  readonly retainer: Pick<Retainer, 'passes'>;
}

/** A single-use stream of one state's files. One call at a time. */
export class FileExport {
  /** What the receiver needs before the first piece. */
  readonly header: Uint8Array;
  readonly described: FilesHeader;
  readonly #outgoing: OutgoingFiles;
  readonly #reader: FileStreamReader;
  readonly #erasing: AbortSignal;
  #isClosed = false;

  static async open(
    engines: EngineSet,
    source: FileSource,
    signal?: AbortSignal,
  ): Promise<FileExport> {
    const { engine, serial } = source;
    const { erasing } = source.retainer.passes;
    let state: Omit<SnapshotHeader, 'applied'> | undefined;
    const betweenApplies = async (capture: () => Promise<void>): Promise<void> => {
      const captured = async (): Promise<void> => {
        state = describe(engine);
        await capture();
      };
      // A failure inside the queue would fail every later apply.
      const [outcome] = await serial.run(() => Promise.allSettled([captured()]));
      if (outcome.status === 'rejected') throw outcome.reason;
    };
    const outgoing = await engines.linkFiles(engine, betweenApplies, signal);
    try {
      return new FileExport(outgoing, state as NonNullable<typeof state>, erasing);
    } catch (error) {
      outgoing.close();
      throw error;
    }
  }

  private constructor(
    outgoing: OutgoingFiles,
    state: Omit<SnapshotHeader, 'applied'>,
    erasing: AbortSignal,
  ) {
    this.#outgoing = outgoing;
    this.#reader = new FileStreamReader(outgoing);
    this.#erasing = erasing;
    this.header = encodeFilesHeader({ ...state, bytes: this.#reader.bytes });
    this.described = decodeFilesHeader('a snapshot', this.header) as FilesHeader;
    this.#checkOpen();
    erasing.addEventListener('abort', this.close);
  }

  /** The next piece of at most `bytesMax`; undefined at the end. */
  async next(bytesMax: number): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    return this.#reader.next(bytesMax).finally(() => this.#checkOpen());
  }

  /** Releases the files. Idempotent, and safe during a read. */
  readonly close = (): void => {
    this.#isClosed = true;
    this.#erasing.removeEventListener('abort', this.close);
    this.#outgoing.close();
  };

  #checkOpen(): void {
    if (!this.#isClosed && !this.#erasing.aborted) return;
    const cause = this.#erasing.aborted ? 'the files are being defragmented' : 'it was closed';
    throw storeError('STORE_STOPPED', `Snapshot export aborted: ${cause}`);
  }
}

function describe(engine: KvEngine): Omit<SnapshotHeader, 'applied'> {
  const { location } = engine;
  const required = (key: Uint8Array): Uint8Array => {
    const value = engine.getSync(key);
    if (value === undefined) throw corrupt(location, 'a meta record is missing');
    return value;
  };
  return {
    schema: decodeMetaCounter(location, META_KEYS.schema, required(META_KEYS.schema)),
    clusterId: decodeClusterId(location, required(META_KEYS.clusterId)),
    appliedValue: required(META_KEYS.applied),
  };
}
