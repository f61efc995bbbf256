/**
 * Opens the LevelDB engines of a replica in its `directories.ts`, and switches between them (R43,
 * R46): after a snapshot was received, or when a failed write makes an engine reopen its files.
 */
import { basename } from 'node:path';
import { assert } from '../../../base/assert';
import { Serial } from '../../../base/async/serial';
import { abortable } from '../../../base/async/abortable';
import { delay } from '../../../base/ports/clock';
import type { Disk } from '../../../base/ports/disk';
import { corrupt, storeError } from '../../errors';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import type { KvEngine } from '../engine';
import type { IncomingFiles, OutgoingFiles } from '../engine-files';
import type {
  BetweenApplies,
  EngineSet,
  OpenOptions,
  OtherFiles,
  ShortageHandler,
} from '../engine-set';
import { FreeSpace } from '../free-space';
import type { LevelEngineOptions, OpenedLevel } from './contract';
import { StateDirectories } from './directories';
import { openLevelEngine } from './level-engine';
import { isShortage } from './errors';
import { linkLevelFiles } from './recovery/link-files';
import { ReopeningEngine } from './recovery/reopening-engine';
import { OutgoingLevelFiles } from './transfer/outgoing-files';
import { FIRST_GENERATION } from './formats/pointer';
import { IncomingLevelFiles } from './transfer/incoming-files';

const POINTER_RETRY_MS = 250;

/** The location of an engine set, and the options of its engines. */
export interface LevelEngineSetOptions extends Omit<
  LevelEngineOptions,
  'directory' | 'files' | 'heldPath' | 'space' | 'verifiedFirstBytesMax'
> {
  /** The disk of the data directory. */
  readonly disk: Disk;
  /** The real path of the root of `disk`, because LevelDB opens its files itself. */
  readonly root: string;
  /** The engine set's directory on `disk`. Default `state`. */
  readonly directory?: string;
}

type OpenChecks = Pick<
  LevelEngineOptions,
  'probe' | 'loggedSequence' | 'verifiedFirstBytesMax' | 'isVerified' | 'isOnlyCopy'
>;

/** Directories of LevelDB, and a pointer file. */
export class LevelEngineSet implements EngineSet {
  readonly location: string;
  readonly #options: LevelEngineSetOptions;
  readonly #tuning: StoreTuning;
  readonly #directories: StateDirectories;
  readonly #space: FreeSpace;
  readonly #engines = new Map<number, ReopeningEngine>();
  /** For a generation that an engine has moved to (S66), the one in which it was opened. */
  readonly #origins = new Map<number, number>();
  readonly #pointerChanges = new Serial();
  /** The removals of links that are running. */
  readonly #unlinking = new Set<Promise<void>>();
  #handler: ShortageHandler | undefined;
  #pointer = 0;
  /** The newest generation that this process created. */
  #newest = 0;

  constructor(options: LevelEngineSetOptions) {
    const { disk, root, directory = 'state' } = options;
    this.#options = options;
    this.#tuning = options.tuning ?? DEFAULT_TUNING;
    this.#directories = new StateDirectories({ disk, root, directory });
    this.location = this.#directories.location;
    this.#space = new FreeSpace({
      freeBytes: () => disk.freeBytes(directory),
      writesBytes: () =>
        this.#tuning.reclaim.spareBytes + (this.#engines.get(this.#pointer)?.loggedBytes ?? 0),
    });
  }

  async open({ isSuspect = false, isOnlyCopy = false }: OpenOptions = {}): Promise<KvEngine> {
    assert(this.#pointer === 0, 'an engine set is opened once');
    this.#pointer = await this.#directories.readPointer();
    const generations = await this.#directories.generations();
    for (const generation of generations) {
      if (generation !== this.#pointer) await this.#remove(generation);
    }
    // Only the first generation may be missing, because its pointer is written first.
    if (this.#pointer !== FIRST_GENERATION && !generations.includes(this.#pointer)) {
      throw corrupt(this.location, `active directory ${this.#pointer} is missing`);
    }
    const { probe } = this.#options;
    const { verifiedFirstBytesMax } = this.#tuning;
    return this.#open(this.#pointer, isSuspect ? { probe } : { verifiedFirstBytesMax, isOnlyCopy });
  }

  async replaceDamaged(): Promise<KvEngine> {
    const generations = await this.#directories.generations();
    // If the pointer itself is corrupt, assume that the newest generation was active.
    if (this.#pointer === 0) this.#pointer = Math.max(FIRST_GENERATION, ...generations);
    await this.#engines.get(this.#pointer)?.close();
    for (const generation of generations) {
      if (generation > this.#pointer) await this.#remove(generation);
    }
    return this.create();
  }

  async create(): Promise<KvEngine> {
    assert(this.#pointer > 0, 'an engine set is open before something is created in it');
    return this.#open(this.#nextGeneration());
  }

  async linkFiles(
    engine: KvEngine,
    betweenApplies: BetweenApplies,
    signal?: AbortSignal,
  ): Promise<OutgoingFiles> {
    // Until then, a table may come from the merge of a damaged one (S72).
    const opened = this.#engines.get(this.#generationOf(engine)) as ReopeningEngine;
    await abortable(opened.verified(), signal);
    const from = this.#generationOf(engine);
    const to = this.#nextGeneration();
    const outgoing = new OutgoingLevelFiles({
      ...this.#options,
      source: this.#directories.filesOf(from),
      from: this.#directories.pathOf(from),
      to: this.#directories.pathOf(to),
      onClosed: () => {
        // If it fails, the next start removes the directory.
        const forget = (): void => void this.#unlinking.delete(removal);
        const removal = this.#remove(to).then(forget, forget);
        this.#unlinking.add(removal);
      },
    });
    try {
      await outgoing.link(betweenApplies);
      if (this.#engines.get(from) === engine) return outgoing;
      throw storeError('STORE_STOPPED', 'Snapshot export aborted: the state has moved');
    } catch (error) {
      outgoing.close();
      throw error;
    }
  }

  async receiveFiles(bytes: number): Promise<IncomingFiles> {
    assert(this.#pointer > 0, 'an engine set is open before something is created in it');
    const freeBytes = await this.#space.freeBytes();
    const neededBytes = bytes + Math.max(this.#tuning.spareBytes, this.#space.reservedBytes);
    if (freeBytes < neededBytes) {
      throw storeError(
        'STORE_NO_SPACE',
        `The snapshot's files need ${neededBytes} bytes in ${this.location}, and ` +
          `${freeBytes} are free`,
      );
    }
    const generation = this.#nextGeneration();
    const files = this.#directories.filesOf(generation);
    await files.makeDirectory();
    return new IncomingLevelFiles({
      disk: this.#options.disk,
      directory: this.#directories.pathOf(generation),
      files,
      reservation: this.#space.reserve(bytes),
      open: () => this.#open(generation, { isVerified: true }),
      remove: () => this.#remove(generation),
    });
  }

  async discard(engine: KvEngine): Promise<void> {
    const generation = this.#generationOf(engine);
    assert(generation !== this.#pointer, 'the engine in use is not discarded');
    await this.#remove(generation);
  }

  async switchTo(engine: KvEngine): Promise<void> {
    const generation = this.#generationOf(engine);
    assert(generation > this.#originOf(this.#pointer), 'only what was received later takes over');
    await this.#pointerChanges.run(() => this.#activate(generation));
    if (this.#handler) this.waitOnShortage(this.#handler);
  }

  /** An engine that receives a snapshot fails instead, which frees its space. */
  waitOnShortage(handler: ShortageHandler): void {
    this.#handler = handler;
    this.#engines.get(this.#pointer)?.waitOnShortage(handler);
  }

  async dropOthers(): Promise<void> {
    for (const generation of await this.#directories.generations()) {
      const isReplaced = this.#originOf(generation) < this.#originOf(this.#pointer);
      if (isReplaced) await this.#remove(generation);
    }
  }

  async putAside(): Promise<void> {
    for (const generation of await this.#directories.putAsideBelow(this.#pointer)) {
      this.#engines.delete(generation);
    }
  }

  spareBytes(): Promise<number> {
    return this.#space.spareBytes();
  }

  otherFiles(location: string): Promise<OtherFiles> {
    return this.#directories.otherThan(generationAt({ location }));
  }

  async close(): Promise<void> {
    for (const engine of this.#engines.values()) await engine.close();
    await Promise.all(this.#unlinking);
  }

  async #open(generation: number, checks: OpenChecks = {}): Promise<KvEngine> {
    const engine = new ReopeningEngine(await this.#openLevel(generation, checks), {
      space: this.#space,
      headroom: this.#tuning.headroom,
      reopen: (failed) => this.#reopen(failed),
      discard: async (failed) => {
        await failed.close();
        await this.#remove(generationAt(failed));
      },
    });
    this.#engines.set(generation, engine);
    return engine;
  }

  /** Moves an engine to a new generation with the same files. A crash leaves either one, whole. */
  async #reopen(failed: OpenedLevel): Promise<OpenedLevel> {
    const from = generationAt(failed);
    const to = this.#nextGeneration();
    const engine = this.#engines.get(from);
    assert(engine !== undefined, 'an engine that is written to is open');
    this.#origins.set(to, this.#originOf(from));
    const { loggedSequence } = failed;
    const opened = await linkLevelFiles(
      this.#options,
      this.#directories.pathOf(from),
      this.#directories.pathOf(to),
    )
      // The new generation lacks the originals of the tables that were merged.
      .then(() => failed.verifyMerged())
      // The next check reports a damaged table, as it would have without the failed write (S7).
      .then(() => this.#openLevel(to, { loggedSequence, isOnlyCopy: true }))
      .catch(async (error: unknown) => {
        await this.#remove(to);
        throw error;
      });
    try {
      // A snapshot may have replaced the engine meanwhile.
      await this.#pointerChanges.run(() =>
        from === this.#pointer ? this.#activate(to) : undefined,
      );
    } catch (error) {
      await opened.close();
      throw error;
    }
    this.#engines.delete(from);
    this.#engines.set(to, engine);
    this.#options.logger?.info('reopened the state', { directory: opened.location });
    return opened;
  }

  /** Once this has begun, the pointer may name the generation even if it fails. */
  async #activate(generation: number): Promise<void> {
    for (;;) {
      try {
        await this.#directories.pointTo(generation);
        this.#pointer = generation;
        return;
      } catch (error) {
        const handler = this.#handler;
        if (handler === undefined || handler.signal.aborted || !isShortage(error)) throw error;
        await delay(handler.clock, POINTER_RETRY_MS, handler.signal);
      }
    }
  }

  #nextGeneration(): number {
    return (this.#newest = Math.max(this.#pointer, this.#newest) + 1);
  }

  #originOf(generation: number): number {
    return this.#origins.get(generation) ?? generation;
  }

  async #openLevel(generation: number, checks: OpenChecks): Promise<OpenedLevel> {
    const location = this.#directories.locationOf(generation);
    const directory = this.#directories.pathOf(generation);
    const files = this.#directories.filesOf(generation);
    const heldPath = this.#options.disk.pin?.(directory);
    const { probe, verifiedFirstBytesMax } = checks;
    const own = { ...checks, probe, verifiedFirstBytesMax, directory: location, heldPath, files };
    const options = { ...this.#options, ...own, space: this.#space };
    return openLevelEngine(options).catch((error: unknown) => {
      const explained = heldPath?.explain(error) ?? error;
      heldPath?.release();
      throw explained;
    });
  }

  async #remove(generation: number): Promise<void> {
    await this.#engines.get(generation)?.close();
    this.#engines.delete(generation);
    await this.#directories.remove(generation);
  }

  #generationOf(engine: KvEngine): number {
    const found = [...this.#engines].find(([, each]) => each === engine);
    assert(found !== undefined, 'an engine belongs to the set it came from');
    return found[0];
  }
}

function generationAt({ location }: Pick<KvEngine, 'location'>): number {
  return Number(basename(location));
}
