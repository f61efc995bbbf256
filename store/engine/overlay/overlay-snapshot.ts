/** Snapshots of an overlay: its layers up to one write, over a shared snapshot of the base. */
import type { EngineSnapshot } from '../engine';
import type { Layer } from './layer';

/** A snapshot of the base engine, closed when its last user releases it. */
export class SharedSnapshot {
  readonly snapshot: EngineSnapshot;
  #users = 1;

  constructor(snapshot: EngineSnapshot) {
    this.snapshot = snapshot;
  }

  retain(): this {
    this.#users += 1;
    return this;
  }

  release(): void {
    this.#users -= 1;
    if (this.#users === 0) this.snapshot.close();
  }
}

/** What a read sees of the overlay. */
export interface Moment {
  /** The newest first. */
  readonly layers: readonly Layer[];
  /** Later writes in these layers are ignored. */
  readonly sequence: number;
  /** Has everything before the layers and nothing after `sequence`; undefined for the latest. */
  readonly base: SharedSnapshot | undefined;
}

/** A moment that stays readable until it is closed. */
export class OverlaySnapshot implements EngineSnapshot, Moment {
  readonly layers: readonly Layer[];
  readonly sequence: number;
  readonly base: SharedSnapshot;
  #isClosed = false;

  constructor(layers: readonly Layer[], sequence: number, base: SharedSnapshot) {
    this.layers = layers;
    this.sequence = sequence;
    this.base = base.retain();
  }

  close(): void {
    if (!this.#isClosed) this.base.release();
    this.#isClosed = true;
  }
}
