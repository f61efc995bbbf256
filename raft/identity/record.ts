/** A small file of a member's directory, with a checksum (docs/internals/identity.md). */
import { equalBytes } from '../../base/encoding/bytes';
import { seal, unseal } from '../../base/encoding/sealed-json';
import { isNoSpace } from '../../base/no-space';
import type { Disk } from '../../base/ports/disk';
import { nullLogger, type Logger } from '../../base/ports/logger';

/** The bytes of a directory's file; undefined if there is none. */
export type FileBytes = (name: string) => Uint8Array | undefined;

/** Where a record is, and what releases up to 0.10.0 stored in its place. */
interface RecordFiles {
  readonly file: string;
  /** A start removes them, once the record is stored. */
  readonly olderFiles: readonly string[];
}

/** How a record is read. */
export interface RecordFormat<Value> extends RecordFiles {
  /** The value of a directory without a sealed file, which may have no file at all. */
  readonly fromOlder: (read: FileBytes) => Value;
  readonly ifDamaged: Value;
}

/** The directory of a record, and where failed writes are reported. */
export interface RecordSite {
  readonly disk: Disk;
  readonly logger?: Logger | undefined;
}

export function decodeRecord<Value>(format: RecordFormat<Value>, read: FileBytes): Value {
  const bytes = read(format.file);
  const fields = bytes === undefined ? 'plain' : unseal(bytes);
  if (fields === 'plain') return format.fromOlder(read);
  return fields === 'damaged' ? format.ifDamaged : (fields as Value);
}

/** Changes nothing in the directory. */
export async function readRecord<Value>(
  format: RecordFormat<Value>,
  disk: Pick<Disk, 'readFile'>,
): Promise<Value> {
  const own = await disk.readFile(format.file);
  const files = new Map([[format.file, own]]);
  if (own === undefined || unseal(own) === 'plain') {
    const read = async (name: string): Promise<unknown> =>
      files.set(name, await disk.readFile(name));
    await Promise.all(format.olderFiles.map(read));
  }
  return decodeRecord(format, (name) => files.get(name));
}

/** A record in a locked directory. While it is in use, nothing else may write its file. */
export class OpenRecord<Value extends object> {
  readonly #files: RecordFiles;
  readonly #site: RecordSite;
  #value: Value;
  /** Undefined while the file may have anything else. */
  #stored: Uint8Array | undefined;
  #writes: Promise<unknown> = Promise.resolve();

  constructor(files: RecordFiles, value: Value, site: RecordSite) {
    this.#files = files;
    this.#site = site;
    this.#value = value;
    this.#stored = seal(value);
  }

  /** Includes the changes that are not stored yet. */
  get value(): Value {
    return this.#value;
  }

  /** Resolves once the changes are durable. After a failure, the next write has them too. */
  update(changes: Partial<Value>): Promise<void> {
    this.#value = { ...this.#value, ...changes };
    const writing = this.#writes.then(() => this.#write());
    this.#writes = writing.catch(() => undefined);
    return writing;
  }

  /** Like `update`, but false on a full disk, which must not prevent a start (R67). */
  async updateIfRoom(changes: Partial<Value>): Promise<boolean> {
    try {
      await this.update(changes);
      return true;
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      return false;
    }
  }

  /** Like `update`, but a failure is only logged. */
  note(changes: Partial<Value>): void {
    const { logger = nullLogger } = this.#site;
    this.update(changes).catch((error: unknown) => {
      logger.warn(`failed to write ${this.#files.file}`, { error: String(error) });
    });
  }

  /** Resolves when all writes so far have ended. */
  async settled(): Promise<void> {
    await this.#writes;
  }

  /** Replaces a file that is not sealed, and then removes the older ones. It may be cut. */
  async convert(): Promise<void> {
    const { file, olderFiles } = this.#files;
    const { disk } = this.#site;
    const older = (await disk.list('')).filter((name) => olderFiles.includes(name));
    const own = await disk.readFile(file);
    if (older.length === 0 && (own === undefined || typeof unseal(own) === 'object')) return;
    this.#stored = undefined;
    if (!(await this.updateIfRoom({}))) return;
    for (const name of older) await disk.remove(name);
    await disk.syncDirectory('');
  }

  async #write(): Promise<void> {
    const bytes = seal(this.#value);
    if (this.#stored !== undefined && equalBytes(this.#stored, bytes)) return;
    this.#stored = undefined;
    await this.#site.disk.replaceFile(this.#files.file, bytes);
    this.#stored = bytes;
  }
}
