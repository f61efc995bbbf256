/**
 * Isolates reads from writes. A large batch is written in another thread, so the engine may already
 * show it while the replica still reports the previous revision. Reads therefore use a view: an
 * engine snapshot with its revisions. One is created before such a write, and otherwise on demand.
 * Readers share it.
 */
import { assert } from '../../../base/assert';
import type { EngineSnapshot, KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import type { SweepQueue } from '../../mvcc';
import type { StoreTuning } from '../../tuning';

/** A point-in-time view of the state. The reader must call `release`. */
export interface ReadView {
  readonly snapshot: EngineSnapshot;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** At most `compactRevision`. Only `keelson undelete` may read between the two (S71). */
  readonly retainedRevision: Revision;
  readonly sweeps: SweepQueue;
  /** The thresholds of its readers. */
  readonly tuning: StoreTuning;
  release(): void;
}

/** Revisions of the state that reads may see now. */
export interface VisibleState {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly retainedRevision: Revision;
  readonly sweeps: SweepQueue;
  readonly tuning: StoreTuning;
}

class SharedView implements VisibleState {
  readonly snapshot: EngineSnapshot;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly retainedRevision: Revision;
  readonly sweeps: SweepQueue;
  readonly tuning: StoreTuning;
  readonly #onClose: () => void;
  #users = 0;

  constructor(snapshot: EngineSnapshot, visible: VisibleState, onClose: () => void) {
    this.snapshot = snapshot;
    this.#onClose = onClose;
    this.revision = visible.revision;
    this.compactRevision = visible.compactRevision;
    this.retainedRevision = visible.retainedRevision;
    this.sweeps = visible.sweeps;
    this.tuning = visible.tuning;
  }

  acquire(): ReadView {
    this.#users += 1;
    const { snapshot, revision, compactRevision, retainedRevision, sweeps, tuning } = this;
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      this.drop();
    };
    return { snapshot, revision, compactRevision, retainedRevision, sweeps, tuning, release };
  }

  /** Drops one reference. The last one closes the snapshot. */
  drop(): void {
    assert(this.#users > 0, 'a view is released as often as it was acquired');
    this.#users -= 1;
    if (this.#users > 0) return;
    this.snapshot.close();
    this.#onClose();
  }
}

/** Where a reader gets its views. */
export type ViewSource = Pick<ReadViews, 'acquire' | 'use'>;

/** Makes and shares views. */
export class ReadViews {
  readonly #engine: KvEngine;
  readonly #visible: () => VisibleState;
  /** This class holds one reference until the state changes. */
  #current: { readonly shared: SharedView; readonly held: ReadView } | undefined;
  #isWriting = false;
  #open = 0;
  /** Set once the state is retired. Running reads may finish, but no view is cached. */
  #onDrained: (() => void) | undefined;

  constructor(engine: KvEngine, visible: () => VisibleState) {
    this.#engine = engine;
    this.#visible = visible;
  }

  acquire(): ReadView {
    const view = this.#shared().acquire();
    if (this.#onDrained !== undefined) this.close();
    return view;
  }

  /** Runs `read` with a view, which keeps the engine open until it ends. */
  async use<T>(read: (view: ReadView) => Promise<T>): Promise<T> {
    const view = this.acquire();
    try {
      return await read(view);
    } finally {
      view.release();
    }
  }

  /** Called before a write that waits. Until `endWrite`, reads see the state as it is now. */
  beginWrite(): void {
    assert(!this.#isWriting, 'one write at a time');
    this.#shared();
    this.#isWriting = true;
  }

  /** Called after every write, once the visible state has advanced. */
  endWrite(): void {
    this.#isWriting = false;
    this.close();
  }

  /** Releases the cached view, unless it hides a write. */
  close(): void {
    if (this.#isWriting) return;
    this.#current?.held.release();
    this.#current = undefined;
  }

  /** Resolves when no view is in use. Only reads already running may acquire another. */
  drained(): Promise<void> {
    this.close();
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      if (this.#open === 0) resolve();
    });
  }

  #shared(): SharedView {
    if (!this.#isWriting && this.#current?.shared.snapshot.isIteratorBacked === true) this.close();
    if (this.#current === undefined) {
      assert(!this.#isWriting, 'a view is made before the write begins');
      const shared = new SharedView(this.#engine.snapshot(), this.#visible(), () => {
        this.#open -= 1;
        if (this.#open === 0) this.#onDrained?.();
      });
      this.#open += 1;
      this.#current = { shared, held: shared.acquire() };
    }
    return this.#current.shared;
  }
}
