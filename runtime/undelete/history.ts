/** Reads a scope's past from a running store: its deletions, and the versions to put back. */
import { LRUCache } from '../../base/bundled/lru-cache';
import { NO_ID } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import type { KeyValue, Revision, TxnKv, WatchEvent } from '../../store';
import { iterateRange } from '../../store/client';
import { leaseIdOf } from '../../store/lock';
import { chooseDeletion, type Choice, type Span, type Step } from './deletions';
import { isInScope, isOwnNamespace, metadataOf, type Scope } from './kubernetes';

/** A version to put back. `isNewer`: its key was created only within the chosen revisions. */
export type Version = KeyValue & { readonly isNewer?: boolean };

const BEGAN_EARLIER =
  'The namespace began to terminate earlier, so this plan may lack objects or hold late ' +
  'versions. Try an earlier --revision, or a --backup.';

/** The history of one scope. */
export class History {
  readonly kv: TxnKv;
  readonly scope: Scope;
  /** Reasons why the versions that were read may be incomplete. */
  readonly warnings = new Set<string>();
  readonly #leases = new LRUCache<string, Promise<boolean>>({ max: 10_000 });

  constructor(kv: TxnKv, scope: Scope) {
    this.kv = kv;
    this.scope = scope;
  }

  /** Why its lease keeps a key out. No client would release a restored lock or leadership. */
  async leaseObstacle({ key, leaseId }: KeyValue): Promise<'lock' | 'leaseGone' | undefined> {
    if (leaseId === NO_ID) return undefined;
    if (leaseIdOf(key) === leaseId) return 'lock';
    const isGone =
      this.#leases.get(leaseId) ??
      this.kv.leaseTimeToLive(leaseId).then(({ ttlSeconds }) => ttlSeconds === 0);
    this.#leases.set(leaseId, isGone);
    return (await isGone) ? 'leaseGone' : undefined;
  }

  /** Searches all history that is kept, and starts again if a compaction overtakes it. */
  async search(from = 1): Promise<Choice & { readonly oldestRevision: number }> {
    try {
      const to = await this.kv.currentRevision();
      return { ...(await chooseDeletion(this.#steps({ from, to }))), oldestRevision: from };
    } catch (error) {
      const oldest = hasCode(error, 'STORE_COMPACTED') && error.details['compactRevision'];
      if (Number(oldest) > from) return this.search(Number(oldest));
      throw error;
    }
  }

  /** The keys as they were at a revision. */
  async *at(revision: number): AsyncGenerator<Version> {
    const options = { revision: revision as Revision };
    for await (const pair of iterateRange(this.kv, this.scope.range, options)) {
      if (this.#isTerminatingNamespace(pair)) this.warnings.add(BEGAN_EARLIER);
      if (isInScope(this.scope, pair)) yield await this.#beforeTermination(pair);
    }
  }

  /** The keys that these revisions deleted, as they were before. */
  async *deletedIn(span: Span): AsyncGenerator<Version> {
    // Fails for a future revision, for which the watch would wait.
    await this.kv.list(this.scope.range, { revision: span.to as Revision, limit: 1 });
    // Controllers rewrite the objects of a terminating namespace, so later versions are not wanted.
    let intactAt = Infinity;
    for await (const { kind, keyValue, previous } of this.#events(span)) {
      if (intactAt === Infinity && previous && this.#isTerminatingNamespace(previous)) {
        this.warnings.add(BEGAN_EARLIER);
      }
      if (this.#isTerminatingNamespace(keyValue)) {
        intactAt = Math.min(intactAt, keyValue.modRevision - 1);
      }
      if (kind === 'put' || previous === undefined) continue;
      if (previous.createRevision >= span.from) {
        yield { ...previous, isNewer: true };
        continue;
      }
      const earlier = previous.modRevision > intactAt ? await this.#get(previous, intactAt) : null;
      // The version from before the termination is compacted.
      if (earlier === undefined) this.warnings.add(BEGAN_EARLIER);
      yield await this.#beforeTermination(earlier ?? previous);
    }
  }

  #isTerminatingNamespace(pair: KeyValue): boolean {
    return isOwnNamespace(this.scope, pair) && this.#isTerminating(pair);
  }

  #isTerminating(pair: KeyValue): boolean {
    return metadataOf(this.scope, pair)?.isTerminating === true;
  }

  /** The last version without a `deletionTimestamp`, or else the oldest that is kept. */
  async #beforeTermination(pair: KeyValue): Promise<KeyValue> {
    const earlier = this.#isTerminating(pair) && (await this.#get(pair, pair.modRevision - 1));
    return earlier ? this.#beforeTermination(earlier) : pair;
  }

  async #get({ key }: KeyValue, revision: number): Promise<KeyValue | undefined> {
    try {
      return (await this.kv.get(key, { revision: revision as Revision })).keyValue;
    } catch (error) {
      if (hasCode(error, 'STORE_COMPACTED')) return undefined;
      throw error;
    }
  }

  async *#steps(span: Span): AsyncGenerator<Step> {
    let step: Step | undefined;
    for await (const event of this.#events(span)) {
      const next = await this.#stepOf(event);
      if (next === undefined) continue;
      if (step?.to === next.to) {
        const kind = next.kind === 'delete' ? step.kind : next.kind;
        step = { ...step, kind, keys: step.keys + next.keys, weight: step.weight + next.weight };
      } else {
        if (step !== undefined) yield step;
        step = next;
      }
    }
    if (step !== undefined) yield step;
  }

  async #stepOf({ kind, keyValue, previous = keyValue }: WatchEvent): Promise<Step | undefined> {
    const step = { from: keyValue.modRevision, to: keyValue.modRevision, keys: 0, weight: 0 };
    const object = metadataOf(this.scope, kind === 'put' ? keyValue : previous);
    const isNamespace = isOwnNamespace(this.scope, keyValue);
    const isOwned = object !== undefined && object.ownerUids.length > 0;
    if (kind === 'put') {
      if (object?.isTerminating) return { ...step, kind: isNamespace ? 'namespaceMark' : 'mark' };
      // Controllers react to a delete with updates, replacements and Events, which do not end it.
      const isReaction = object && (keyValue.version > 1 || isOwned || keyValue.leaseId !== NO_ID);
      return isReaction ? undefined : { ...step, kind: 'write' };
    }
    if (isNamespace && object?.isEncrypted === true) {
      throw new CommandError(
        `The Namespace was removed at revision ${step.to}. It is encrypted, so the start of its ` +
          'termination cannot be seen. Pass a --revision from before that, or --backup.',
      );
    }
    const weight = isOwned || (await this.leaseObstacle(previous)) ? 0 : 1;
    return { ...step, kind: isNamespace ? 'namespaceDelete' : 'delete', keys: 1, weight };
  }

  async *#events({ from, to }: Span): AsyncGenerator<WatchEvent> {
    if (from > to) return;
    const { kv, scope } = this;
    const watch = kv.watch(scope.range, { startRevision: from as Revision, fragments: true });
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
      for (const event of batch.kind === 'events' ? batch.events : []) {
        if (event.keyValue.modRevision > to) return;
        if (isInScope(scope, event.previous ?? event.keyValue)) yield event;
      }
    }
    await progress;
    throw new CommandError('The watch ended before the history was read. Repeat the command.');
  }
}
