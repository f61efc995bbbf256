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
  readonly #open = new Set<StateExport>();

  constructor(options: OpenExportsOptions) {
    this.#options = options;
  }

  /** Exports the current state. The caller closes the result. */
  open(layout: ExportLayout): StateExport {
    const { engine, views, reclaimer } = this.#options;
    const view = views.acquire();
    const each = new StateExport(engine, view, layout, () => {
      this.#open.delete(each);
      if (view.snapshot.isIteratorBacked) reclaimer.freeUnpinned();
    });
    this.#open.add(each);
    return each;
  }

  /** Returns how many were open. Their readers are told the `cause`. */
  closeAll(cause?: string): number {
    const { size } = this.#open;
    for (const each of this.#open) each.close(cause);
    return size;
  }
}
