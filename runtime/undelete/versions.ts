/** Reads the versions to put back, as they were before a deletion or at a revision. */
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import type { KeyValue } from '../../store';
import type { Removal } from './deletions';
import type { Scope } from './kubernetes';
import { beforeTermination, type Past, type Span, type Stored } from './past';
import type { Survey } from './survey';

/** A version to put back. */
export interface Version extends KeyValue {
  /** The revision of the chosen delete. Absent for the keys at a revision. */
  readonly removedAt?: number;
  /** The key was created only within the chosen revisions: by a controller's reaction, or not. */
  readonly newer?: 'reaction' | 'data';
  /** The version from before its namespace began to terminate is compacted. */
  readonly isLate?: boolean;
  /** In the same history or a newer backup, its key had another value after the chosen delete. */
  readonly wasRewritten?: boolean;
}

/** The keys as they were at a revision. */
export async function* versionsAt(past: Past, revision: number): AsyncGenerator<Version> {
  for await (const stored of past.keysAt(revision, 'all')) {
    yield (await beforeTermination(past.scope, stored)).keyValue;
  }
}

/** The keys that these revisions deleted, each once, with the last value that it had in them. */
export async function* versionsDeletedIn(
  past: Past,
  found: Survey,
  span: Span,
): AsyncGenerator<Version> {
  const wanted = new Map<string, Removal>();
  const newer = new Map<string, 'reaction' | 'data'>();
  for (const deletion of found.deletions) {
    const isNamespace = deletion.kind === 'namespace';
    for (const removal of deletion.removals) {
      const { id, revision, createRevision, role } = removal;
      if (revision < span.from || revision > span.to) continue;
      const isReaction = isNamespace && createRevision >= deletion.from;
      if (isReaction && wanted.has(id)) continue;
      if (!wanted.has(id) && (isReaction || createRevision >= span.from)) {
        newer.set(id, isReaction || role === 'noise' ? 'reaction' : 'data');
      }
      wanted.set(id, removal);
    }
  }
  async function take(stored: Stored, removedAt: number): Promise<Version> {
    const id = bytesId(stored.keyValue.key);
    wanted.delete(id);
    const kind = newer.get(id);
    if (kind !== undefined) return { ...stored.keyValue, newer: kind };
    const version = await intactVersion(past.scope, found, stored, removedAt);
    const later = await laterVersion(past.scope, found, stored, removedAt);
    const wasRewritten = later !== undefined && !equalBytes(later.value, version.value);
    return { ...version, removedAt, wasRewritten };
  }
  const removalOf = ({ keyValue }: Stored) => wanted.get(bytesId(keyValue.key));
  const gone = [...wanted.values()].filter(({ isHeld }) => !isHeld);
  const to = gone.reduce((last, { releasedAt = 0 }) => Math.max(last, releasedAt), span.to);
  let left = gone.length;
  for await (const change of left > 0 ? past.changes({ from: span.from, to }, 'deletes') : []) {
    const removal = removalOf(change);
    if (!removal || (removal.releasedAt ?? removal.revision) !== change.revision) continue;
    yield await take(change, removal.revision);
    if (--left === 0) break;
  }
  for await (const stored of wanted.size > 0 ? past.keysAt(found.to, 'objects') : []) {
    const removal = removalOf(stored);
    if (removal?.isHeld === true) yield await take(stored, removal.revision);
  }
}

/** A key's last version, if it was created again after a delete. */
async function laterVersion(
  scope: Scope,
  found: Survey,
  { keyValue, at }: Stored,
  removedAt: number,
): Promise<KeyValue | undefined> {
  const id = bytesId(keyValue.key);
  if (found.present.has(id)) return at(found.to);
  const { revision = 0 } = found.last.get(id) ?? {};
  const last = revision > removedAt ? await at(revision - 1) : undefined;
  return last && intactVersion(scope, found, { keyValue: last, at }, revision);
}

/** A deleted key before the deletion began: controllers rewrite what a namespace's end touches. */
export async function intactVersion(
  scope: Scope,
  { terminations }: Pick<Survey, 'terminations'>,
  stored: Stored,
  removedAt: number,
): Promise<Version> {
  const began = terminations.find(({ from, to }) => from <= removedAt && removedAt <= to)?.from;
  const isRewritten = began !== undefined && stored.keyValue.modRevision >= began;
  const earlier = isRewritten ? await stored.at(began - 1) : stored.keyValue;
  const { keyValue } = await beforeTermination(scope, {
    ...stored,
    keyValue: earlier ?? stored.keyValue,
  });
  return earlier === undefined ? { ...keyValue, isLate: true } : keyValue;
}
