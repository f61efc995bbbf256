/**
 * Keeps the files of a database in use for another member (S74). Hard links in a directory of their
 * own keep them while LevelDB merges and deletes the originals.
 *
 * Tables never change, and a log only grows. So the set is the tables of one version of the
 * manifest, and the logs as far as they reach while no batch is applied.
 */
import type { Disk } from '../../../../base/ports/disk';
import { storeError } from '../../../errors';
import type { EngineFile, OutgoingFiles } from '../../engine-files';
import type { BetweenApplies } from '../../engine-set';
import { codeOf, fileName, numberOf, type LevelFiles } from '../level-files';
import { linkUnsynced } from '../recovery/link-files';
import { RestatedManifest } from '../formats/manifest';

/** Each link takes a turn of the event loop, which is long on a busy member. */
const LINKS_AT_ONCE = 32;

/** The directories are on `disk`, whose real path is `root`. */
export interface OutgoingOptions {
  readonly disk: Disk;
  readonly root: string;
  /** The database, and its directory. */
  readonly source: LevelFiles;
  readonly from: string;
  /** Where the links are made. */
  readonly to: string;
  /** Called once. The owner removes `to`. */
  readonly onClosed: () => void;
}

/** The name of a file in LevelDB's directory. */
export function nameOfFile({ kind, number }: EngineFile): string {
  if (kind === 'manifest') return `MANIFEST-${String(number).padStart(6, '0')}`;
  return fileName(number, kind === 'log' ? 'log' : 'ldb');
}

/** A consistent set of a database's files. */
export class OutgoingLevelFiles implements OutgoingFiles {
  files: readonly EngineFile[] = [];
  readonly #options: OutgoingOptions;
  readonly #linked = new Set<string>();
  #manifest: Uint8Array = new Uint8Array(0);
  #isClosed = false;

  constructor(options: OutgoingOptions) {
    this.#options = options;
  }

  /** Most tables are linked while applies go on. Fails on a file system without hard links. */
  async link(betweenApplies: BetweenApplies): Promise<void> {
    const { disk, source, to } = this.#options;
    const manifest = new RestatedManifest();
    await disk.makeDirectory(to);
    await this.#linkTables(manifest);
    let logs: readonly EngineFile[] = [];
    await betweenApplies(async () => {
      // The logs come first: one that is gone by now is in the tables of the next version.
      logs = await this.#linkLogs();
      await this.#linkTables(manifest);
    });
    this.#manifest = manifest.restate();
    const number = numberOf((await source.current()) ?? '');
    this.files = [
      { kind: 'manifest', number, size: this.#manifest.length },
      ...logs.filter((log) => log.number >= manifest.logNumber),
      ...tablesOf(manifest),
    ];
    const wanted = new Set(this.files.map(nameOfFile));
    for (const name of this.#linked) if (!wanted.has(name)) await this.#unlink(name);
  }

  async read(file: EngineFile, offset: number, target: Uint8Array): Promise<void> {
    if (file.kind === 'manifest') {
      target.set(this.#manifest.subarray(offset, offset + target.length));
      return;
    }
    const { disk, source, to } = this.#options;
    const opened = await disk.open(`${to}/${nameOfFile(file)}`, { create: false });
    const bytes = await opened.readAt(offset, target.length, target).finally(() => opened.close());
    // The recovery after a full disk cuts a torn write off a log.
    if (bytes.length < target.length && file.kind === 'log') {
      throw storeError('STORE_STOPPED', 'Read aborted: the state was reopened');
    }
    if (bytes.length < target.length) throw source.damaged(`file ${nameOfFile(file)} is too short`);
    if (bytes !== target) target.set(bytes);
  }

  release(file: EngineFile): void {
    // What remains goes with the directory.
    if (!this.#isClosed) this.#unlink(nameOfFile(file)).catch(() => undefined);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.onClosed();
  }

  async #linkLogs(): Promise<readonly EngineFile[]> {
    const { disk, source, to } = this.#options;
    const logs: EngineFile[] = [];
    for (const name of await source.logs()) {
      if (!(await this.#link(name))) continue;
      const file = await disk.open(`${to}/${name}`, { create: false });
      const size = await file.size().finally(() => file.close());
      logs.push({ kind: 'log', number: numberOf(name), size });
    }
    return logs;
  }

  /** Follows the manifest until every table of its version is linked. */
  async #linkTables(manifest: RestatedManifest): Promise<void> {
    const { source } = this.#options;
    for (let missing: string[] = []; ;) {
      await source.tables(manifest);
      const names = tablesOf(manifest).map(nameOfFile);
      const unlinked = names.filter((name) => !this.#linked.has(name));
      // A merge deletes its tables only after it has changed the manifest.
      const lost = missing.find((name) => unlinked.includes(name));
      if (lost !== undefined) throw source.damaged(`file ${lost} is missing`);
      for (let at = 0; at < unlinked.length; at += LINKS_AT_ONCE) {
        const links = unlinked.slice(at, at + LINKS_AT_ONCE).map((name) => this.#link(name));
        // No link may be made after a failure, when the directory is removed.
        await Promise.allSettled(links);
        await Promise.all(links);
      }
      missing = unlinked.filter((name) => !this.#linked.has(name));
      if (missing.length === 0) return;
    }
  }

  /** False if the file is gone. */
  async #link(name: string): Promise<boolean> {
    const { from, to } = this.#options;
    try {
      await linkUnsynced(this.#options, `${from}/${name}`, `${to}/${name}`);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return false;
      throw error;
    }
    this.#linked.add(name);
    return true;
  }

  async #unlink(name: string): Promise<void> {
    const { disk, to } = this.#options;
    if (this.#linked.delete(name)) await disk.remove(`${to}/${name}`);
  }
}

function tablesOf({ tables }: RestatedManifest): EngineFile[] {
  return [...tables.values()].map(({ number, size }) => ({ kind: 'table', number, size }));
}
