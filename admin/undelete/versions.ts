/** Reads the versions to put back, as they were before a deletion or at a revision. */
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import type { KeyValue } from '../../store';
import { isNoise, isReaction, type Removal } from './deletions';
import type { Scope } from './kubernetes';
import { beforeTermination, type Past, type Span, type Stored } from './past';
import type { Survey } from './survey';

/** A version to put back. */
export interface Version extends KeyValue {
  /** A revision at which the key still existed. */
  readonly aliveAt: number;
  /** The revision of the chosen delete. Absent for the keys at a revision. */
  readonly removedAt?: number;
  /** The key was created only within the chosen revisions: by a controller's reaction, or not. */
  readonly newer?: 'reaction' | 'data';
  /** The version from before its parent began to terminate is compacted. */
  readonly isLate?: boolean;
  /** In the same history, its key had another value after the chosen delete. */
  readonly wasRewritten?: boolean;
}

/** The keys as they were at a revision. */
export async function* versionsAt(past: Past, revision: number): AsyncGenerator<Version> {
  for await (const stored of past.keysAt(revision, 'all')) {
    yield { ...(await beforeTermination(past.scope, stored)).keyValue, aliveAt: revision };
  }
}

/** The keys that these revisions deleted, each once, with the last value that it had in them. */
export function versionsDeletedIn(past: Past, found: Survey, span: Span): AsyncGenerator<Version> {
  return versionsOf(past, found, span, wantedIn(found, span));
}

/** The keys that were deleted from a revision on, each with its last value. */
export function versionsDeletedSince(
  past: Past,
  found: Survey,
  from: number,
): AsyncGenerator<Version> {
  const span = { from, to: found.to };
  return versionsOf(past, found, span, wantedSince(found, from));
}

/** For each key of {@link versionsDeletedSince}, the removal that took its version. */
export function removalsSince(found: Survey, from: number): (id: string) => Removal | undefined {
  return wantedSince(found, from).wantedOf;
}

async function* versionsOf(
  past: Past,
  found: Survey,
  span: Span,
  { wantedOf, newer }: Wanted,
): AsyncGenerator<Version> {
  let left = 0;
  let lastRevision = span.to;
  let hasHeld = false;
  for (const id of found.last.keys()) {
    const removal = wantedOf(id);
    hasHeld ||= removal?.isHeld === true;
    if (removal === undefined || removal.isHeld) continue;
    left++;
    lastRevision = Math.max(lastRevision, removal.releasedAt ?? 0);
  }
  async function take(stored: Stored, removedAt: number): Promise<Version> {
    const aliveAt = removedAt - 1;
    const id = bytesId(stored.keyValue.key);
    const kind = newer.get(id);
    if (kind !== undefined) return { ...stored.keyValue, aliveAt, newer: kind };
    const version = await intactVersion(past.scope, found, stored, removedAt);
    const later = await laterVersion(past.scope, found, stored, removedAt);
    const wasRewritten = later !== undefined && !equalBytes(later.value, version.value);
    return { ...version, aliveAt, removedAt, wasRewritten };
  }
  const removalOf = ({ keyValue }: Stored) => wantedOf(bytesId(keyValue.key));
  const deletes = left > 0 ? past.changes({ from: span.from, to: lastRevision }, 'deletes') : [];
  for await (const change of deletes) {
    const removal = removalOf(change);
    if (!removal || (removal.releasedAt ?? removal.revision) !== change.revision) continue;
    yield await take(change, removal.revision);
    if (--left === 0) break;
  }
  for await (const stored of hasHeld ? past.keysAt(found.to, 'objects') : []) {
    const removal = removalOf(stored);
    if (removal?.isHeld === true) yield await take(stored, removal.revision);
  }
}

/** The one removal of each key that some revisions deleted. */
interface Wanted {
  readonly wantedOf: (id: string) => Removal | undefined;
  readonly newer: ReadonlyMap<string, 'reaction' | 'data'>;
}

/** Each key's last removal, unless that is of a controller's reaction and there is another. */
function wantedSince({ deletions, last }: Survey, from: number): Wanted {
  const isWithin = (it: Removal): boolean => (it.releasedAt ?? it.revision) >= from;
  const earlier = new Map<string, Removal>();
  const newer = new Map<string, 'reaction'>();
  for (const deletion of deletions) {
    for (const removal of deletion.removals.filter(isWithin)) {
      const { id } = removal;
      const isLast = last.get(id) === removal;
      if (isReaction(deletion, removal)) {
        if (isLast && !earlier.has(id)) newer.set(id, 'reaction');
      } else if (isLast) earlier.delete(id);
      else earlier.set(id, removal);
    }
  }
  const wantedOf = (id: string): Removal | undefined => {
    const removal = earlier.get(id) ?? last.get(id);
    return removal && isWithin(removal) ? removal : undefined;
  };
  return { wantedOf, newer };
}

/** Nearly every wanted removal is its key's last, which the survey has, so only others are kept. */
function wantedIn({ deletions, last }: Survey, span: Span): Wanted {
  const isWithin = ({ revision }: Removal): boolean => span.from <= revision && revision <= span.to;
  const earlier = new Map<string, Removal>();
  const newer = new Map<string, 'reaction' | 'data'>();
  for (const deletion of deletions) {
    for (const removal of deletion.removals.filter(isWithin)) {
      const { id, createRevision } = removal;
      const reacts = isReaction(deletion, removal);
      if (reacts && earlier.has(id)) continue;
      if (!earlier.has(id) && (reacts || createRevision >= span.from)) {
        newer.set(id, reacts || isNoise(removal) ? 'reaction' : 'data');
      }
      if (last.get(id) === removal) earlier.delete(id);
      else earlier.set(id, removal);
    }
  }
  const wantedOf = (id: string): Removal | undefined => {
    const removal = earlier.get(id) ?? last.get(id);
    return removal && isWithin(removal) ? removal : undefined;
  };
  return { wantedOf, newer };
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

/** A deleted key before the deletion began: controllers rewrite what a parent's end touches. */
export async function intactVersion(
  scope: Scope,
  { terminations }: Survey,
  stored: Stored,
  removedAt: number,
): Promise<KeyValue & Pick<Version, 'isLate'>> {
  const began = terminations.find(({ from, to }) => from <= removedAt && removedAt <= to)?.from;
  const isRewritten = began !== undefined && stored.keyValue.modRevision >= began;
  const earlier = isRewritten ? await stored.at(began - 1) : stored.keyValue;
  const { keyValue } = await beforeTermination(scope, {
    ...stored,
    keyValue: earlier ?? stored.keyValue,
  });
  return earlier === undefined ? { ...keyValue, isLate: true } : keyValue;
}
