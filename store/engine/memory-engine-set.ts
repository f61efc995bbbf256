/**
 * An in-memory engine set for the simulator and tests, with the crash semantics of the one on disk.
 * Synced data survives the process (`memory-engine.ts`), a power cut may undo an unsynced pointer
 * switch, and engines that were not removed are still there at the next start. `killed` and
 * `powerCut` return the engine set that the next process finds, and disable this one.
 */
import { assert } from '../../base/assert';
import type { Random } from '../../base/ports/random';
import { readAll, type EngineEntry, type KvEngine } from './engine';
import type { IncomingFiles, OutgoingFiles } from './engine-files';
import type { BetweenApplies, EngineSet, OpenOptions } from './engine-set';
import { MemoryEngine, type MemoryEngineOptions } from './memory-engine';
import { linkMemoryFiles, receiveMemoryFiles } from './memory-files';

/** What outlives a process. */
interface Remains {
  readonly engines: ReadonlyMap<number, MemoryEngine>;
  readonly pointer: number;
}

const FIRST_GENERATION = 1;

/** Engines by generation, and a pointer. */
export class MemoryEngineSet implements EngineSet {
  readonly location: string;
  /** Called before each operation that changes the engine set; may kill the process. */
  beforeChange: (operation: string, location: string) => void = () => undefined;
  readonly #options: MemoryEngineOptions;
  readonly #engines: Map<number, MemoryEngine>;
  readonly #outgoing = new Set<OutgoingFiles>();
  #pointer: number;
  /** What a power cut may go back to, while the switch is not synced. */
  #durablePointer: number;
  #isDead = false;

  constructor(options: MemoryEngineOptions = {}, remains?: Remains) {
    this.location = options.location ?? 'memory';
    this.#options = options;
    this.#pointer = remains?.pointer ?? FIRST_GENERATION;
    this.#durablePointer = this.#pointer;
    const first = new MemoryEngine({ ...options, location: this.#name(FIRST_GENERATION) });
    this.#engines = new Map(remains?.engines ?? [[FIRST_GENERATION, first]]);
  }

  /** The engine in use. */
  get current(): MemoryEngine {
    return this.#engines.get(this.#pointer) as MemoryEngine;
  }

  /** How many engines and sets of outgoing files take up space. */
  get count(): number {
    return this.#engines.size + this.#outgoing.size;
  }

  /** Whether `engine` is one of its own. */
  has(engine: KvEngine): boolean {
    return [...this.#engines.values()].some((each) => each === engine);
  }

  /** What the next process finds after a kill: the operating system has kept every write. */
  killed(): MemoryEngineSet {
    return this.#remains(this.#pointer, (engine) => engine.unsyncedBatches);
  }

  /** What the next process finds after a power cut: a random prefix of the unsynced writes. */
  powerCut(random: Random): MemoryEngineSet {
    const pointer = random.below(2) === 0 ? this.#durablePointer : this.#pointer;
    return this.#remains(pointer, (engine) => random.below(engine.unsyncedBatches + 1));
  }

  async open({ isSuspect = false }: OpenOptions = {}): Promise<KvEngine> {
    if (isSuspect) await this.#step('probe');
    await this.#step('open');
    for (const [generation, engine] of [...this.#engines]) {
      if (generation === this.#pointer) continue;
      this.#engines.delete(generation);
      await engine.close();
    }
    // Like a directory, a cleanly closed engine can be reopened.
    if (this.current.isClosed) this.#engines.set(this.#pointer, this.current.fork());
    return this.current;
  }

  async replaceDamaged(): Promise<KvEngine> {
    await this.current.close();
    for (const generation of [...this.#engines.keys()]) {
      if (generation > this.#pointer) this.#engines.delete(generation);
    }
    return this.create();
  }

  async create(): Promise<KvEngine> {
    await this.#step('create');
    const generation = Math.max(...this.#engines.keys()) + 1;
    const engine = new MemoryEngine({ ...this.#options, location: this.#name(generation) });
    this.#engines.set(generation, engine);
    return engine;
  }

  async linkFiles(engine: KvEngine, betweenApplies: BetweenApplies): Promise<OutgoingFiles> {
    const source = this.#engines.get(this.#generationOf(engine)) as MemoryEngine;
    let pairs: readonly EngineEntry[] = [];
    await this.#step('link');
    await betweenApplies(async () => {
      pairs = await readAll(source, { start: new Uint8Array(0) });
    });
    const outgoing = linkMemoryFiles(pairs, source.hasBadBlock, () =>
      this.#outgoing.delete(outgoing),
    );
    this.#outgoing.add(outgoing);
    return outgoing;
  }

  async receiveFiles(): Promise<IncomingFiles> {
    const engine = await this.create();
    return receiveMemoryFiles(engine, () => this.discard(engine));
  }

  async discard(engine: KvEngine): Promise<void> {
    const generation = this.#generationOf(engine);
    assert(generation !== this.#pointer, 'the engine in use is not discarded');
    await this.#step('discard');
    this.#engines.delete(generation);
    await engine.close();
  }

  async switchTo(engine: KvEngine): Promise<void> {
    const generation = this.#generationOf(engine);
    assert(generation > this.#pointer, 'only what was received later takes over');
    await this.#step('switch');
    this.#pointer = generation;
    await this.#step('syncSwitch');
    this.#durablePointer = generation;
  }

  async dropOthers(): Promise<void> {
    await this.#step('drop');
    for (const [generation, engine] of [...this.#engines]) {
      if (generation >= this.#pointer) continue;
      this.#engines.delete(generation);
      await engine.close();
    }
  }

  /** An in-memory engine is not worth keeping for inspection. */
  putAside(): Promise<void> {
    return this.dropOthers();
  }

  async close(): Promise<void> {
    for (const engine of this.#engines.values()) await engine.close();
  }

  #remains(pointer: number, keptBatches: (engine: MemoryEngine) => number): MemoryEngineSet {
    this.#isDead = true;
    const engines = new Map<number, MemoryEngine>();
    for (const [generation, engine] of this.#engines) {
      engines.set(generation, engine.crash(keptBatches(engine), { ...this.#options }));
    }
    const { beforeChange } = this;
    const next = new MemoryEngineSet(this.#options, { engines, pointer });
    next.beforeChange = beforeChange;
    return next;
  }

  /** Yields, as a disk operation would. Never resolves once the process is dead. */
  async #step(operation: string): Promise<void> {
    await this.#alive();
    this.beforeChange(operation, this.location);
    await this.#alive();
  }

  #alive(): Promise<void> {
    return this.#isDead ? new Promise(() => undefined) : Promise.resolve();
  }

  #generationOf(engine: KvEngine): number {
    const found = [...this.#engines].find(([, each]) => each === engine);
    assert(found !== undefined, 'an engine belongs to the set it came from');
    return found[0];
  }

  #name(generation: number): string {
    return `${this.location}/${generation}`;
  }
}
