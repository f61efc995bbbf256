/** Gives each engine of a set an overlay, and drains it before the set closes the engine. */
import { assert } from '../../../base/assert';
import type { KvEngine } from '../engine';
import type { IncomingFiles, OutgoingFiles } from '../engine-files';
import type { BetweenApplies, EngineSet, OpenOptions, OtherFiles } from '../engine-set';
import { OverlayEngine, type OverlayOptions } from './overlay-engine';

/** An engine set whose engines are {@link OverlayEngine}s. */
export class OverlayEngineSet implements EngineSet {
  readonly #base: EngineSet;
  readonly #options: OverlayOptions;
  /** In the order of their creation. */
  #engines: OverlayEngine[] = [];
  #inUse: OverlayEngine | undefined;

  constructor(base: EngineSet, options: OverlayOptions) {
    this.#base = base;
    this.#options = options;
  }

  get location(): string {
    return this.#base.location;
  }

  async open(options?: OpenOptions): Promise<KvEngine> {
    this.#inUse = this.#add(await this.#base.open(options));
    return this.#inUse;
  }

  async replaceDamaged(): Promise<KvEngine> {
    await this.#remove(this.#engines);
    return this.#add(await this.#base.replaceDamaged());
  }

  async create(): Promise<KvEngine> {
    return this.#add(await this.#base.create());
  }

  linkFiles(
    engine: KvEngine,
    betweenApplies: BetweenApplies,
    signal?: AbortSignal,
  ): Promise<OutgoingFiles> {
    const overlay = asOverlay(engine);
    const drained: BetweenApplies = (capture) =>
      betweenApplies(() => overlay.settle().then(capture));
    return this.#base.linkFiles(overlay.base, drained, signal);
  }

  async receiveFiles(bytes: number): Promise<IncomingFiles> {
    const incoming = await this.#base.receiveFiles(bytes);
    return {
      write: (...part) => incoming.write(...part),
      open: async () => this.#add(await incoming.open()),
      discard: () => incoming.discard(),
    };
  }

  async discard(engine: KvEngine): Promise<void> {
    const overlay = asOverlay(engine);
    await this.#remove([overlay]);
    await this.#base.discard(overlay.base);
  }

  async switchTo(engine: KvEngine): Promise<void> {
    const overlay = asOverlay(engine);
    await this.#base.switchTo(overlay.base);
    this.#inUse = overlay;
  }

  async dropOthers(): Promise<void> {
    await this.#remove(this.#replaced());
    await this.#base.dropOthers();
  }

  async putAside(): Promise<void> {
    await this.#remove(this.#replaced());
    await this.#base.putAside();
  }

  async spareBytes(): Promise<number> {
    return (await this.#base.spareBytes?.()) ?? Infinity;
  }

  async otherFiles(location: string): Promise<OtherFiles> {
    return (await this.#base.otherFiles?.(location)) ?? { temporary: [], kept: [] };
  }

  async close(): Promise<void> {
    await this.#remove(this.#engines);
    await this.#base.close();
  }

  #add(base: KvEngine): OverlayEngine {
    // A snapshot that fails to arrive is not fatal, and its receiver learns of it by flushing.
    const onFailure = (error: unknown): void => {
      if (overlay === this.#inUse) this.#options.onFailure?.(error);
    };
    const overlay = new OverlayEngine(base, { ...this.#options, onFailure });
    this.#engines.push(overlay);
    return overlay;
  }

  #replaced(): readonly OverlayEngine[] {
    const count = this.#engines.findIndex((each) => each === this.#inUse);
    return this.#engines.slice(0, Math.max(0, count));
  }

  async #remove(overlays: readonly OverlayEngine[]): Promise<void> {
    this.#engines = this.#engines.filter((each) => !overlays.includes(each));
    for (const overlay of overlays) await overlay.settle();
  }
}

function asOverlay(engine: KvEngine): OverlayEngine {
  assert(engine instanceof OverlayEngine, 'an engine belongs to the set it came from');
  return engine;
}
