/** The exports of one state that are running, which end when the state closes. */
import type { KvEngine } from '../../engine';
import type { ViewSource } from '../read/read-view';
import type { Reclaimer } from '../reclaimer';
import type { ExportLayout } from './export-meta';
import { StateExport } from './state-export';

/** The parts of a state that its exports read and pin. */
export interface OpenExportsOptions {
  readonly engine: KvEngine;
  readonly views: ViewSource;
  readonly reclaimer: Reclaimer;
}

/** Starts exports, and frees the files that each has pinned. */
export class OpenExports {
  readonly #options: OpenExportsOptions;
  /** With whether each is for a peer. */
  readonly #open = new Map<StateExport, boolean>();

  constructor(options: OpenExportsOptions) {
    this.#options = options;
  }

  /** Exports the current state. The caller closes the result. */
  open(layout: ExportLayout, isForPeer: boolean): StateExport {
    const { engine, views, reclaimer } = this.#options;
    const view = views.acquire();
    const each = new StateExport(engine, view, layout, () => {
      this.#open.delete(each);
      if (view.snapshot.isIteratorBacked) reclaimer.freeUnpinned();
    });
    this.#open.set(each, isForPeer);
    return each;
  }

  /** Returns how many it has closed. Their readers are told the `cause`. */
  closeAll(cause?: string, { sparesPeers = false } = {}): number {
    const closed = [...this.#open].filter(([, isForPeer]) => !(isForPeer && sparesPeers));
    for (const [each] of closed) each.close(cause);
    return closed.length;
  }
}
