/** The exports of one state that are running, which end when the state closes. */
import { subtractHash128, type Hash128 } from '../../../base/encoding/hash128';
import { iterateWith, type Change, type EngineIterator } from '../../engine';
import { ALL_KEYS } from '../../key-range';
import { NAMESPACE, namespaceBounds, TABLE_NAMESPACES } from '../../mvcc';
import type { AppliedRecord, KeyIndex, StagedState } from '../../mvcc';
import type { ScanSource } from '../read/change-scan';
import type { ViewSource } from '../read/read-view';
import { exportMetaOf } from './export-meta';
import { StateExport, type ExportContent } from './state-export';

/** The parts of a state that its exports read and pin. */
export interface OpenExportsOptions extends ScanSource {
  readonly index: KeyIndex;
  readonly clusterId: string;
  readonly views: ViewSource;
  readonly applied: () => AppliedRecord;
  /** Shares of the published state hash. */
  readonly published: Readonly<Record<'keysHash' | 'sessionsHash', Hash128>>;
}

/** Who reads an export. */
export type ExportReader = 'client' | 'peer' | 'scrub';

const READERS = { whole: 'peer', backup: 'client', retained: 'scrub' } as const;

/** Starts exports, and knows which are open. */
export class OpenExports {
  /** The batch that is being written, which the engine may show before it is published. */
  unpublished: StagedState | undefined;
  readonly #options: OpenExportsOptions;
  readonly #open = new Map<StateExport, ExportReader>();

  constructor(options: OpenExportsOptions) {
    this.#options = options;
  }

  /** Exports the current state. The caller closes the result. */
  open(content: ExportContent): StateExport {
    const source = this.#options;
    const { clusterId, index, views, published } = source;
    const tables = this.#iterateTables(content);
    const view = views.acquire(content === 'retained' ? 'retained' : 'compact');
    const applied = { ...source.applied(), stateHash: source.applied().stateHash.slice() };
    if (content === 'backup') subtractHash128(applied.stateHash, published.sessionsHash);
    const start = { compactDone: view.pinnedRevision, baseRevision: view.baseRevision };
    const keys = index.count(ALL_KEYS, view.revision);
    const meta = exportMetaOf({ ...start, clusterId, applied, keys });
    const onClosed = (): void => void this.#open.delete(each);
    const keysHash = published.keysHash.slice();
    const each = new StateExport({ source, view, tables, meta, keysHash, onClosed });
    each.estimatedBytes = index.liveBytes + index.history.bytesFrom(view.pinnedRevision);
    this.#open.set(each, READERS[content]);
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

  /** The published tables. An export cannot wait for a write, which a full disk may hold up. */
  #iterateTables(content: ExportContent): EngineIterator {
    const { start } = namespaceBounds(TABLE_NAMESPACES[0] as number);
    const sessions = namespaceBounds(NAMESPACE.session);
    const end = content === 'backup' ? sessions.start : sessions.end;
    const undo: Change[] = [];
    this.unpublished?.undoTables({
      put: (key, value) => void undo.push({ key, value }),
      delete: (key) => void undo.push({ key, value: undefined }),
    });
    return iterateWith(this.#options.engine, { start, end }, undo);
  }
}
