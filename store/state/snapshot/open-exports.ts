/** The exports of one state that are running, which end when the state closes. */
import { subtractHash128, type Hash128 } from '../../../base/encoding/hash128';
import { ALL_KEYS } from '../../key-range';
import type { AppliedRecord, KeyIndex } from '../../mvcc';
import type { ScanSource } from '../read/change-scan';
import type { ViewSource } from '../read/read-view';
import { exportMetaOf } from './export-meta';
import { StateExport, type ExportContent } from './state-export';
import type { TableSnapshots } from './table-snapshots';

/** The parts of a state that its exports read and pin. */
export interface OpenExportsOptions extends ScanSource {
  readonly index: KeyIndex;
  readonly clusterId: string;
  readonly views: ViewSource;
  readonly tables: TableSnapshots;
  readonly applied: () => AppliedRecord;
  /** Shares of the published state hash. */
  readonly published: Readonly<Record<'keysHash' | 'sessionsHash', Hash128>>;
}

/** Who reads an export. */
export type ExportReader = 'client' | 'peer' | 'scrub';

/** Starts exports, and knows which are open. */
export class OpenExports {
  readonly #options: OpenExportsOptions;
  readonly #open = new Map<StateExport, ExportReader>();

  constructor(options: OpenExportsOptions) {
    this.#options = options;
  }

  /** Exports the current state. The caller closes the result. */
  open(content: ExportContent, isForPeer: boolean): StateExport {
    const source = this.#options;
    const { clusterId, index, views, published } = source;
    const tables = source.tables.acquire();
    const view = views.acquire(content === 'retained' ? 'retained' : 'compact');
    const applied = { ...source.applied(), stateHash: source.applied().stateHash.slice() };
    if (content === 'backup') subtractHash128(applied.stateHash, published.sessionsHash);
    const start = { compactDone: view.pinnedRevision, baseRevision: view.baseRevision };
    const keys = index.count(ALL_KEYS, view.revision);
    const meta = exportMetaOf({ ...start, clusterId, applied, keys });
    const onClosed = (): void => void this.#open.delete(each);
    const keysHash = published.keysHash.slice();
    const each = new StateExport({ source, view, tables, meta, keysHash, content, onClosed });
    each.estimatedBytes = index.liveBytes + index.history.bytesFrom(view.pinnedRevision);
    this.#open.set(each, content === 'retained' ? 'scrub' : isForPeer ? 'peer' : 'client');
    return each;
  }

  closeAll(): void {
    for (const each of [...this.#open.keys()]) each.close();
  }

  /** Closes those of `readers` that keep history below `revision`, and returns how many. */
  overtake(revision: number, readers: readonly ExportReader[], cause: string): number {
    const closed = [...this.#open].filter(
      ([{ view }, reader]) => view.pinnedRevision < revision && readers.includes(reader),
    );
    for (const [each] of closed) each.close(cause);
    return closed.length;
  }
}
