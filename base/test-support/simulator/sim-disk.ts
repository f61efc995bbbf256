/**
 * A disk on virtual time. Writes are visible at once and durable after a sync; directory changes
 * are durable after a sync of the directory. A power cut keeps any subset of the unsynced sectors
 * and a prefix of the unsynced directory changes. Also simulates rot, failed syncs and a full disk.
 */
import { assert } from '../../assert';
import type { DirectoryLock, Disk, DiskFile } from '../../ports/disk';
import type { Random } from '../../ports/random';
import { Inode, SECTOR_BYTES } from './sim-inode';
import type { SimProcess, Simulator } from './simulator';

/** One atomic directory change: each path with its new inode, or undefined if it is removed. */
type NameChange = readonly (readonly [path: string, inode: Inode | undefined])[];

/** Disk settings, which may change during a run. */
export interface SimDiskConditions {
  latencyMinMs: number;
  latencyMaxMs: number;
  /** The next sync fails, and loses what it should have made durable (R61). */
  isNextSyncFailing: boolean;
  /** The next operation of this type fails with EIO. */
  nextToFail: 'read' | 'write' | undefined;
  /** Makes the next eligible read return a stale sector, at this relative position in [0, 1). */
  staleWhere: number | undefined;
  /** A power cut may keep any subset of the unsynced directory changes, not only a prefix. */
  isForgettingNames: boolean;
  /** Writes that would grow the disk beyond this fail with ENOSPC. */
  capacityBytes: number;
}

const GOOD_DISK: Readonly<SimDiskConditions> = {
  latencyMinMs: 0.1,
  latencyMaxMs: 0.5,
  isNextSyncFailing: false,
  nextToFail: undefined,
  staleWhere: undefined,
  isForgettingNames: false,
  capacityBytes: Number.POSITIVE_INFINITY,
};

/** The disk of one machine: survives its processes. */
export class SimDisk {
  readonly conditions: SimDiskConditions = { ...GOOD_DISK };
  /** Called before each operation that changes the disk; may kill the process. */
  beforeChange: (operation: string, path: string) => void = () => undefined;
  /** Called with the process whose sync has just failed, and the file (R61). */
  onSyncFailed: (process: SimProcess, path: string) => void = () => undefined;
  /** Called when a read returns stale data. */
  onStaleRead: () => void = () => undefined;
  /** When the last in-flight operation completes. */
  busyUntilMs = 0;
  readonly random: Random;
  readonly #names = new Map<string, Inode>();
  readonly #durableNames = new Map<string, Inode>();
  #changes: NameChange[] = [];
  readonly #locks = new Map<string, SimProcess>();

  constructor(simulator: Simulator, name: string) {
    this.random = simulator.random.fork(`disk ${name}`);
  }

  /** The disk as one process uses it. */
  of(process: SimProcess): Disk {
    return new ProcessDisk(this, process);
  }

  /** Simulates a power cut: each unsynced sector may be lost. */
  powerCut(): void {
    const kept = this.random.below(this.#changes.length + 1);
    this.#changes.forEach((change, i) => {
      const isKept = this.conditions.isForgettingNames ? this.random.unit() < 0.5 : i < kept;
      if (isKept) this.#makeDurable(change);
    });
    this.#changes = [];
    this.#names.clear();
    for (const [path, inode] of this.#durableNames) this.#names.set(path, inode);
    for (const inode of new Set(this.#names.values())) {
      inode.powerCut(() => this.random.unit() < 0.5);
    }
  }

  /** Clears the injected faults, except `isForgettingNames`. */
  heal(): void {
    const { isForgettingNames } = this.conditions;
    Object.assign(this.conditions, { ...GOOD_DISK, isForgettingNames });
  }

  /** Flips bits of a byte, on the disk and in memory: rot. */
  flip(path: string, offset: number, bits: number): void {
    this.inode(path).damage(offset, 1, (bytes) => (bytes[0] = (bytes[0] as number) ^ bits));
  }

  /** Throws EIO once if `nextToFail` names this operation. */
  maybeFail(operation: 'read' | 'write', path: string): void {
    if (this.conditions.nextToFail !== operation) return;
    this.conditions.nextToFail = undefined;
    throw systemError('EIO', path);
  }

  /**
   * Copies part of a file. A stale sector reads as zeros, since the log writes each offset once.
   * As with rot, only data before the last write is affected (see `rot.ts`).
   */
  read(inode: Inode, offset: number, length: number): Uint8Array {
    const bytes = inode.current.slice(offset, offset + length);
    const { staleWhere } = this.conditions;
    const sectors = Math.floor(
      (Math.min(inode.lastWrite.from, offset + length) - offset) / SECTOR_BYTES,
    );
    if (staleWhere === undefined || sectors <= 0) return bytes;
    this.conditions.staleWhere = undefined;
    const at = Math.floor(staleWhere * sectors) * SECTOR_BYTES;
    if (bytes.subarray(at, at + SECTOR_BYTES).every((each) => each === 0)) return bytes;
    bytes.fill(0, at, at + SECTOR_BYTES);
    this.onStaleRead();
    return bytes;
  }

  /** Copies all files, including unsynced data: the best case after a power cut. */
  snapshot(): Map<string, Uint8Array> {
    return new Map([...this.#names].map(([path, inode]) => [path, inode.copy()]));
  }

  /** Replaces all files, durably. */
  restore(files: ReadonlyMap<string, Uint8Array>): void {
    this.#names.clear();
    this.#durableNames.clear();
    this.#changes = [];
    for (const [path, bytes] of files) {
      const inode = Inode.of(bytes);
      this.#names.set(path, inode);
      this.#durableNames.set(path, inode);
    }
  }

  paths(): string[] {
    return [...this.#names.keys()].sort();
  }

  find(path: string): Inode | undefined {
    return this.#names.get(path);
  }

  inode(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw systemError('ENOENT', path);
    return inode;
  }

  change(change: NameChange): void {
    for (const [path, inode] of change) {
      if (inode === undefined) this.#names.delete(path);
      else this.#names.set(path, inode);
    }
    this.#changes.push(change);
  }

  syncNames(directory: string): void {
    const rest: NameChange[] = [];
    for (const change of this.#changes) {
      if (change.some(([path]) => parentOf(path) === directory)) this.#makeDurable(change);
      else rest.push(change);
    }
    this.#changes = rest;
  }

  usedBytes(): number {
    let sum = 0;
    for (const inode of new Set(this.#names.values())) sum += inode.length;
    return sum;
  }

  lock(path: string, process: SimProcess): DirectoryLock | { heldBy: string } {
    const holder = this.#locks.get(path);
    if (holder?.isAlive === true) return { heldBy: holder.name };
    this.#locks.set(path, process);
    return {
      release: () => {
        if (this.#locks.get(path) === process) this.#locks.delete(path);
        return Promise.resolve();
      },
    };
  }

  #makeDurable(change: NameChange): void {
    for (const [path, inode] of change) {
      if (inode === undefined) this.#durableNames.delete(path);
      else this.#durableNames.set(path, inode);
    }
  }
}

function parentOf(path: string): string {
  const at = path.lastIndexOf('/');
  return at < 0 ? '' : path.slice(0, at);
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}

class ProcessDisk implements Disk {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;

  constructor(disk: SimDisk, process: SimProcess) {
    this.#disk = disk;
    this.#process = process;
  }

  async open(path: string, options: { readonly create: boolean }): Promise<DiskFile> {
    await this.#take();
    let inode = this.#disk.find(path);
    if (inode === undefined) {
      if (!options.create) throw systemError('ENOENT', path);
      this.#disk.beforeChange('create', path);
      inode = new Inode();
      this.#disk.change([[path, inode]]);
    }
    return new SimFile({ disk: this.#disk, process: this.#process, inode, path });
  }

  async readFile(path: string): Promise<Uint8Array | undefined> {
    await this.#take();
    this.#disk.maybeFail('read', path);
    const inode = this.#disk.find(path);
    return inode && this.#disk.read(inode, 0, inode.length);
  }

  async replaceFile(path: string, bytes: Uint8Array): Promise<void> {
    const aside = `${path}.tmp`;
    const file = await this.open(aside, { create: true });
    const written = file.truncate(0).then(() => file.writeAndSync(0, bytes));
    const [result] = await Promise.allSettled([written]);
    await file.close();
    if (result.status === 'rejected') await this.remove(aside).then(() => written);
    await this.rename(aside, path);
    await this.syncDirectory(parentOf(path));
  }

  async list(path: string): Promise<readonly string[]> {
    await this.#take();
    return this.#disk
      .paths()
      .filter((each) => parentOf(each) === path)
      .map((each) => each.slice(path === '' ? 0 : path.length + 1));
  }

  async makeDirectory(): Promise<void> {
    await this.#take();
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#take();
    this.#disk.beforeChange('rename', from);
    await this.#alive();
    this.#disk.change([
      [from, undefined],
      [to, this.#disk.inode(from)],
    ]);
  }

  async remove(path: string): Promise<void> {
    await this.#take();
    this.#disk.beforeChange('remove', path);
    await this.#alive();
    const gone = this.#disk.paths().filter((each) => each === path || each.startsWith(`${path}/`));
    if (gone.length > 0) this.#disk.change(gone.map((each) => [each, undefined]));
  }

  async syncDirectory(path: string): Promise<void> {
    await this.#take();
    this.#disk.beforeChange('syncDirectory', path);
    await this.#alive();
    this.#disk.syncNames(path);
  }

  freeBytes(): Promise<number> {
    return Promise.resolve(
      Math.max(0, this.#disk.conditions.capacityBytes - this.#disk.usedBytes()),
    );
  }

  async lock(path: string): Promise<DirectoryLock | { readonly heldBy: string | undefined }> {
    await this.#take();
    return this.#disk.lock(path, this.#process);
  }

  #take(): Promise<void> {
    return latency(this.#disk, this.#process);
  }

  #alive(): Promise<void> {
    return whileAlive(this.#process);
  }
}

/** Resolves after the disk's latency; never if the process is dead then. */
function latency(disk: SimDisk, process: SimProcess): Promise<void> {
  const { latencyMinMs, latencyMaxMs } = disk.conditions;
  const ms = latencyMinMs + disk.random.unit() * (latencyMaxMs - latencyMinMs);
  disk.busyUntilMs = Math.max(disk.busyUntilMs, process.simulator.nowMs + ms);
  return new Promise((resolve) => process.schedule(ms, resolve));
}

/** Resolves at once; never if the process is dead. */
function whileAlive(process: SimProcess): Promise<void> {
  return process.isAlive ? Promise.resolve() : new Promise(() => undefined);
}

class SimFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;
  readonly #inode: Inode;
  readonly #path: string;
  #isClosed = false;
  #isBroken = false;

  constructor(options: {
    readonly disk: SimDisk;
    readonly process: SimProcess;
    readonly inode: Inode;
    readonly path: string;
  }) {
    this.#disk = options.disk;
    this.#process = options.process;
    this.#inode = options.inode;
    this.#path = options.path;
  }

  async readAt(offset: number, length: number): Promise<Uint8Array> {
    await this.#take();
    this.#disk.maybeFail('read', this.#path);
    return this.#disk.read(this.#inode, offset, length);
  }

  async writeAt(offset: number, bytes: Uint8Array): Promise<void> {
    this.#write(offset, bytes);
    await this.#take();
  }

  async writeAndSync(offset: number, bytes: Uint8Array): Promise<void> {
    this.#write(offset, bytes);
    await this.sync();
  }

  async sync(): Promise<void> {
    await this.#take();
    this.#disk.beforeChange('sync', this.#path);
    await whileAlive(this.#process);
    const { conditions } = this.#disk;
    assert(!this.#isBroken, 'nobody syncs a file again after a failed sync (R61)', {
      path: this.#path,
    });
    if (conditions.isNextSyncFailing) {
      conditions.isNextSyncFailing = false;
      this.#isBroken = true;
      // As on Linux, the pages are now marked clean although they never reached the disk.
      this.#inode.forgetDirty();
      this.#disk.onSyncFailed(this.#process, this.#path);
      throw systemError('EIO', this.#path);
    }
    this.#inode.sync();
  }

  async truncate(length: number): Promise<void> {
    await this.#take();
    this.#disk.beforeChange('truncate', this.#path);
    await whileAlive(this.#process);
    this.#inode.truncate(length);
  }

  async size(): Promise<number> {
    await this.#take();
    return this.#inode.length;
  }

  async close(): Promise<void> {
    await this.#take();
    this.#isClosed = true;
  }

  #take(): Promise<void> {
    assert(!this.#isClosed, 'a file is used before it is closed', { path: this.#path });
    return latency(this.#disk, this.#process);
  }

  #write(offset: number, bytes: Uint8Array): void {
    if (!this.#process.isAlive) return;
    this.#disk.beforeChange('write', this.#path);
    this.#disk.maybeFail('write', this.#path);
    const inode = this.#inode;
    const end = offset + bytes.length;
    const growth = Math.max(0, end - inode.length);
    if (growth > 0 && this.#disk.usedBytes() + growth > this.#disk.conditions.capacityBytes) {
      throw systemError('ENOSPC', this.#path);
    }
    inode.write(offset, bytes);
  }
}
