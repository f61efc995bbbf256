/**
 * Writes the files of another member's database into a new directory (S74). The manifest comes
 * first, and says which tables must follow. Each table's blocks are verified as soon as it is
 * whole, before LevelDB can see it. Logs are verified when the directory is opened.
 *
 * A stream that breaks these rules throws a `RangeError`.
 */
import type { Disk, DiskFile } from '../../../../base/ports/disk';
import type { KvEngine } from '../../engine';
import type { EngineFile, IncomingFiles } from '../../engine-files';
import type { Reservation } from '../../free-space';
import type { LevelFiles } from '../level-files';
import { LevelManifest } from '../formats/manifest';
import { nameOfFile } from './outgoing-files';
import { checkTable, PIECE_BYTES, type ReadAt } from '../verification/check-table';

/** Files that are verified and synced while the next is written. This bounds the dirty pages. */
const FINISHING_MAX = 4;
/** LevelDB has two, and for a moment a third. */
const LOGS_MAX = 8;
/** A manifest is read into memory. A table takes about 200 bytes of it. */
const MANIFEST_BYTES_MAX = 32 * 1024 * 1024;

/** An empty directory, and what its engine set does with it. */
export interface ReceiveOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly files: LevelFiles;
  /** For all of the files. */
  readonly reservation: Reservation;
  readonly open: () => Promise<KvEngine>;
  readonly remove: () => Promise<void>;
}

/** The files of one transfer. */
export class IncomingLevelFiles implements IncomingFiles {
  readonly #options: ReceiveOptions;
  /** The sizes of the tables that have yet to come. Undefined until the manifest is whole. */
  #awaited: Map<number, number> | undefined;
  readonly #logs = new Set<number>();
  #writing: DiskFile | undefined;
  /** Oldest first. Each resolves with the buffer that it has read into. */
  readonly #finishing: Promise<Uint8Array>[] = [];

  constructor(options: ReceiveOptions) {
    this.#options = options;
  }

  async write(file: EngineFile, offset: number, bytes: Uint8Array): Promise<void> {
    const { disk, directory } = this.#options;
    if (offset === 0) this.#admit(file);
    this.#writing ??= await disk.open(`${directory}/${nameOfFile(file)}`, { create: true });
    await this.#writing.writeAt(offset, bytes);
    this.#options.reservation.use(bytes.length);
    if (offset + bytes.length < file.size) return;
    const spare = this.#finishing.length < FINISHING_MAX ? undefined : this.#finishing.shift();
    const buffer = (await spare) ?? new Uint8Array(PIECE_BYTES);
    const finishing = finish(file, this.#writing, buffer);
    this.#writing = undefined;
    // A later call reports the failure.
    finishing.catch(() => undefined);
    this.#finishing.push(finishing);
    if (file.kind === 'manifest') await this.#readManifest(file);
  }

  async open(): Promise<KvEngine> {
    this.#options.reservation.release();
    await Promise.all(this.#finishing);
    if (this.#awaited?.size !== 0) throw new RangeError('files are missing');
    await this.#options.files.syncDirectory();
    return this.#options.open();
  }

  async discard(): Promise<void> {
    this.#options.reservation.release();
    await Promise.allSettled([...this.#finishing, this.#writing?.close()]);
    this.#writing = undefined;
    await this.#options.remove();
  }

  #admit(file: EngineFile): void {
    if (!this.#isExpected(file)) throw new RangeError(`unexpected file ${nameOfFile(file)}`);
    if (file.kind === 'table') this.#awaited?.delete(file.number);
    if (file.kind === 'log') this.#logs.add(file.number);
  }

  #isExpected({ kind, number, size }: EngineFile): boolean {
    if (this.#awaited === undefined) return kind === 'manifest' && size <= MANIFEST_BYTES_MAX;
    if (kind === 'table') return this.#awaited.get(number) === size;
    return kind === 'log' && !this.#logs.has(number) && this.#logs.size < LOGS_MAX;
  }

  async #readManifest(file: EngineFile): Promise<void> {
    const { files } = this.#options;
    const name = nameOfFile(file);
    const manifest = new LevelManifest();
    await files.readRecords(name, ({ bytes }) => manifest.apply(bytes), manifest.reader);
    if (manifest.reader.offset !== file.size || manifest.logNumber === 0) {
      throw new RangeError(`file ${name} is invalid`);
    }
    await files.setCurrent(name);
    this.#awaited = new Map([...manifest.tables].map(([number, { size }]) => [number, size]));
  }
}

/** Verifies a whole file if it is a table, syncs it, and closes it. */
async function finish(file: EngineFile, opened: DiskFile, buffer: Uint8Array): Promise<Uint8Array> {
  const readAt: ReadAt = (offset, length) => opened.readAt(offset, length, buffer);
  try {
    if (file.kind === 'table') await checkTable(readAt, file.size, () => Promise.resolve());
    await opened.sync();
    return buffer;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new RangeError(`file ${nameOfFile(file)}: ${error.message}`, { cause: error });
  } finally {
    await opened.close();
  }
}
