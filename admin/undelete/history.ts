/** Reads a scope's past from a running store. */
import { bytesId } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import type { KeyValue, Kv, Revision } from '../../store';
import { iterateRange } from '../../store/client';
import type { StoreTuning } from '../../store/tuning';
import { batchesOf } from './batches';
import {
  hasObjects,
  hasOnlyObjects,
  isInScope,
  mayBeInScope,
  parentOf,
  type Scope,
} from './kubernetes';
import type { Change, Past, Span, Stored } from './past';

/** The calls that read the past. A watch may end once it has reached the present. */
export type PastKv = Pick<Kv, 'get' | 'list' | 'watch' | 'currentRevision'>;

/** The history of one scope. */
export class History implements Past {
  readonly scope: Scope;
  readonly #kv: PastKv;
  readonly #tuning: StoreTuning | undefined;
  #oldestDeletes: Promise<ReadonlyMap<string, Stored>> | undefined;

  constructor(kv: PastKv, scope: Scope, tuning?: StoreTuning) {
    this.#kv = kv;
    this.#tuning = tuning;
    this.scope = scope;
  }

  async *changes(span: Span, kinds: 'all' | 'deletes'): AsyncGenerator<Change> {
    // An empty store has revision 1, so history from revision 2 on is complete.
    const from = Math.max(span.from, 2);
    const { to } = span;
    if (from > to) return;
    const kv = this.#kv;
    const { scope } = this;
    // Nearly all of Kubernetes' history is updates, whose values would take minutes to read.
    const noPuts = kinds === 'deletes' || hasOnlyObjects(scope);
    const watch = kv.watch(scope.range, {
      startRevision: from as Revision,
      fragments: true,
      noPuts,
    });
    // Progress marks the end. Behind a long history it times out, although the store responds.
    const askProgress = (): Promise<unknown> =>
      watch.requestProgress().catch((error: unknown) => {
        if (!hasCode(error, 'STORE_TIMEOUT')) throw error;
        return kv.currentRevision().then(askProgress);
      });
    const progress = askProgress();
    progress.catch(() => watch.close());
    for await (const batch of watch) {
      if (batch.kind === 'progress' && batch.revision >= to) return;
      for (const { kind, keyValue, previous } of batch.kind === 'events' ? batch.events : []) {
        const revision = keyValue.modRevision;
        if (revision > to) return;
        if (noPuts && kind === 'put') continue;
        const version = kind === 'put' ? keyValue : previous;
        if (version && isInScope(scope, version))
          yield { kind, revision, ...this.#stored(version) };
      }
    }
    await progress;
    throw new CommandError('The watch ended before the history was read. Repeat the command.');
  }

  async *keysAt(revision: number, values: 'all' | 'objects'): AsyncGenerator<Stored> {
    const { scope } = this;
    // A namespace or a CRD is a small part of its range, so its values are fetched one by one.
    const isSparse = parentOf(scope) !== undefined;
    const keysOnly = isSparse || (values === 'objects' && !hasObjects(scope));
    const listed = iterateRange(this.#kv, scope.range, {
      revision: revision as Revision,
      keysOnly,
    });
    const withValue = async (pair: KeyValue): Promise<KeyValue | undefined> =>
      isSparse ? (await this.#kv.get(pair.key, { revision: revision as Revision })).keyValue : pair;
    for await (const batch of batchesOf(listed, this.#tuning)) {
      const candidates = batch.filter((pair) => mayBeInScope(scope, pair.key));
      for (const pair of await Promise.all(candidates.map(withValue))) {
        if (pair !== undefined && isInScope(scope, pair)) yield this.#stored(pair);
      }
    }
  }

  /** The version that a revision deleted. */
  async deletedAt(key: Uint8Array, revision: number): Promise<Stored | undefined> {
    const keyValue = await this.#get(key, revision - 1);
    if (keyValue !== undefined) return this.#stored(keyValue);
    // At the oldest revision, only the event still has that version.
    this.#oldestDeletes ??= this.#deletesAt(revision);
    return (await this.#oldestDeletes).get(`${revision} ${bytesId(key)}`);
  }

  async #deletesAt(revision: number): Promise<ReadonlyMap<string, Stored>> {
    const deletes = new Map<string, Stored>();
    for await (const change of this.changes({ from: revision, to: revision }, 'deletes')) {
      deletes.set(`${revision} ${bytesId(change.keyValue.key)}`, change);
    }
    return deletes;
  }

  async #get(key: Uint8Array, revision: number): Promise<KeyValue | undefined> {
    try {
      return (await this.#kv.get(key, { revision: revision as Revision })).keyValue;
    } catch (error) {
      if (hasCode(error, 'STORE_COMPACTED')) return undefined;
      throw error;
    }
  }

  #stored(keyValue: KeyValue): Stored {
    return { keyValue, at: (revision) => this.#get(keyValue.key, revision) };
  }
}
