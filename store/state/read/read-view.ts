/**
 * Isolates reads from writes. Records never change and the index knows every version, so a read
 * only has to name its revision, and to keep removal away from what it may read.
 */
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import type { StoreTuning } from '../../tuning';

/** Revisions of the state that reads may see now. */
export interface VisibleState {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** At most `compactRevision`. Only `keelson undelete` may read between the two (S71). */
  readonly retainedRevision: Revision;
  /** A restored store has no events up to this revision. */
  readonly baseRevision: number;
  /** The thresholds of its readers. */
  readonly tuning: StoreTuning;
}

/** A point-in-time view of the state. The reader must call `release`. */
export interface ReadView extends VisibleState {
  /** No change of this revision or a later one is removed, nor a version that one has ended. */
  readonly pinnedRevision: number;
  /** Throws `STORE_STOPPED` once the state is closed, which a long read must not outlast. */
  checkOpen(): void;
  release(): void;
}

/** How far back a view reads. */
export type ViewReach = 'compact' | 'retained';

/** Where a reader gets its views. */
export type ViewSource = Pick<ReadViews, 'acquire' | 'use'>;

/** Makes views, and knows what they pin. */
export class ReadViews {
  readonly #visible: () => VisibleState;
  readonly #isClosed: () => boolean;
  /** How many views pin each revision. */
  readonly #pins = new Map<number, number>();
  #onDrained: (() => void) | undefined;

  constructor(visible: () => VisibleState, isClosed: () => boolean) {
    this.#visible = visible;
    this.#isClosed = isClosed;
  }

  /** Removal must stay below it. Infinity without a view. */
  get pinnedRevision(): number {
    return Math.min(...this.#pins.keys());
  }

  acquire(reach: ViewReach = 'compact'): ReadView {
    const visible = this.#visible();
    const { revision, compactRevision, retainedRevision, baseRevision, tuning } = visible;
    const pinnedRevision = reach === 'compact' ? compactRevision : eventsRevisionOf(visible);
    this.#count(pinnedRevision, 1);
    let isReleased = false;
    const release = (): void => {
      if (!isReleased) this.#count(pinnedRevision, -1);
      isReleased = true;
    };
    return {
      revision,
      compactRevision,
      retainedRevision,
      baseRevision,
      tuning,
      pinnedRevision,
      checkOpen: this.#checkOpen,
      release,
    };
  }

  /** Runs `read` with a view, which keeps the engine open until it ends. */
  use<T>(read: (view: ReadView) => Promise<T>): Promise<T> {
    return useView(this.acquire(), read);
  }

  /** Resolves when no view is in use. Only reads already running may acquire another. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      if (this.#pins.size === 0) resolve();
    });
  }

  readonly #checkOpen = (): void => {
    if (this.#isClosed()) throw storeError('STORE_STOPPED', 'Read aborted: the state was closed');
  };

  #count(revision: number, change: 1 | -1): void {
    const views = (this.#pins.get(revision) ?? 0) + change;
    if (views > 0) this.#pins.set(revision, views);
    else this.#pins.delete(revision);
    if (this.#pins.size === 0) this.#onDrained?.();
  }
}

/** Runs `read`, and then releases the view. */
export async function useView<T>(view: ReadView, read: (view: ReadView) => Promise<T>): Promise<T> {
  try {
    return await read(view);
  } finally {
    view.release();
  }
}

/** The oldest revision whose events are there. A compaction keeps those of its own (S30). */
export function eventsRevisionOf(known: {
  readonly retainedRevision: Revision;
  readonly compactRevision: Revision;
}): Revision {
  return Math.min(known.retainedRevision + 1, known.compactRevision) as Revision;
}
