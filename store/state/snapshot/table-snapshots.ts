/**
 * The tables as the published state has them, for exports. The engine may show a batch that is not
 * published yet, so a snapshot from before its write stands in until then.
 */
import { assert } from '../../../base/assert';
import type { EngineSnapshot, KvEngine } from '../../engine';

/** A reference to an engine snapshot. The holder must call `release`. */
export interface HeldTables {
  readonly snapshot: EngineSnapshot;
  release(): void;
}

/** Hands out engine snapshots. */
export class TableSnapshots {
  readonly #engine: KvEngine;
  #beforeWrite: { readonly snapshot: EngineSnapshot; holders: number } | undefined;

  constructor(engine: KvEngine) {
    this.#engine = engine;
  }

  acquire(): HeldTables {
    const shared = this.#beforeWrite ?? { snapshot: this.#engine.snapshot(), holders: 0 };
    shared.holders += 1;
    let isReleased = false;
    const release = (): void => {
      if (!isReleased && --shared.holders === 0) shared.snapshot.close();
      isReleased = true;
    };
    return { snapshot: shared.snapshot, release };
  }

  /** Called before the write of a batch that cannot be published in the same turn. */
  beginWrite(): void {
    assert(this.#beforeWrite === undefined, 'one write at a time');
    this.#beforeWrite = { snapshot: this.#engine.snapshot(), holders: 1 };
  }

  /** Called when a batch is published. */
  endWrite(): void {
    const shared = this.#beforeWrite;
    this.#beforeWrite = undefined;
    if (shared !== undefined && --shared.holders === 0) shared.snapshot.close();
  }
}
