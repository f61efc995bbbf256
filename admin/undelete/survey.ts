/**
 * Reads a scope's whole past once, and keeps what the list, the plan and the result need of it:
 * which keys were deleted when, and which exist. It keeps no values.
 */
import { bytesId } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import type { KeyValue } from '../../store';
import { groupDeletions, type Deletion, type Removal, type Termination } from './deletions';
import {
  isEvent,
  isParent,
  isReplaceable,
  isStandard,
  isTerminating,
  metadataOf,
  parentOf,
  type Scope,
} from './kubernetes';
import type { LeaseObstacle } from './leases';
import { beforeTermination, type Past, type Span, type Stored } from './past';
import { RevisionSet } from './revision-set';

/** What happened in a scope from revision `from` to `to`. A key's id has a character per byte. */
export interface Survey extends Span {
  /** In order. */
  readonly deletions: readonly Deletion[];
  /** Each key's last removal. */
  readonly last: ReadonlyMap<string, Removal>;
  /** The `createRevision` of each key that exists at `to`, and is not terminating. */
  readonly present: ReadonlyMap<string, number>;
  /** In order. */
  readonly terminations: readonly Termination[];
}

/** Surveys what is kept of `span`, and starts again if a compaction overtakes it. */
export async function survey(past: Past, span: Span, obstacleOf: LeaseObstacle): Promise<Survey> {
  try {
    return await read(past, span, obstacleOf);
  } catch (error) {
    const from = Number(hasCode(error, 'STORE_COMPACTED') && error.details['compactRevision']);
    // A user may have none of the events, and then `from` is after the store's last revision.
    if (from > span.from)
      return survey(past, { from, to: Math.max(from - 1, span.to) }, obstacleOf);
    if (from > span.to) return survey(past, { from, to: from }, obstacleOf);
    throw error;
  }
}

async function read(past: Past, span: Span, obstacleOf: LeaseObstacle): Promise<Survey> {
  const { scope } = past;
  const removals: Removal[] = [];
  const terminations: Termination[] = [];
  const present = new Map<string, number>();
  const last = new Map<string, Removal>();
  const marks = new Map<Removal, number>();
  const writes = new RevisionSet();
  const noteWrite = (pair: KeyValue): void => {
    const revision = writeOf(scope, pair);
    if (revision >= span.from) writes.add(revision);
  };
  const noteRemoval = async (stored: Stored, revision: number, isHeld: boolean): Promise<void> => {
    const { key, createRevision, modRevision } = stored.keyValue;
    const role = await roleOf(scope, stored.keyValue, isHeld ? span.to : revision - 1, obstacleOf);
    const id = bytesId(key);
    const removal = { id, revision, createRevision, modRevision, role, isHeld };
    removals.push(removal);
    last.set(id, removal);
    if (parentOf(scope) === undefined) return;
    const { keyValue, markedAt = revision } = await beforeTermination(scope, stored);
    if (markedAt < revision) marks.set(removal, Math.max(markedAt, span.from));
    if (!isParent(scope, stored.keyValue)) return;
    terminations.push({
      from: Math.max(markedAt, span.from),
      to: isHeld ? span.to : revision,
      isCutOff: isTerminating(scope, keyValue),
      isEncrypted: metadataOf(scope, keyValue)?.isEncrypted === true,
    });
  };
  for await (const change of past.changes(span, 'all')) {
    noteWrite(change.keyValue);
    if (change.kind === 'delete') await noteRemoval(change, change.revision, false);
  }
  for await (const stored of past.keysAt(span.to, 'objects')) {
    noteWrite(stored.keyValue);
    const { markedAt } = await beforeTermination(scope, stored);
    if (markedAt !== undefined) await noteRemoval(stored, Math.max(markedAt, span.from), true);
    else present.set(bytesId(stored.keyValue.key), stored.keyValue.createRevision);
  }
  terminations.sort((a, b) => a.from - b.from);
  const dated = removals
    .map((each) => datedBy(marks.get(each) ?? each.revision, each, terminations))
    .sort((a, b) => a.revision - b.revision);
  for (const removal of dated) last.set(removal.id, removal);
  const deletions = groupDeletions(dated, writes, terminations);
  return { ...span, deletions, last, present, terminations };
}

/** An object that was deleted before its parent is no part of that, even if it went with it. */
function datedBy(markedAt: number, removal: Removal, ends: readonly Termination[]): Removal {
  const { revision } = removal;
  const isEarlier = ends.some(
    ({ from, to }) => markedAt < from && from <= revision && revision <= to,
  );
  return isEarlier ? { ...removal, revision: markedAt, releasedAt: revision } : removal;
}

/**
 * The revision at which a version ends a run of deletes; 0 if it does not. Controllers react to a
 * delete with updates, replacements and Events, so of objects only other creations count.
 */
function writeOf(scope: Scope, pair: KeyValue): number {
  const object = metadataOf(scope, pair);
  if (object === undefined) return pair.modRevision;
  const isOwned = object.ownerUids.length > 0;
  return isOwned || pair.leaseId !== NO_ID || isStandard(scope, pair.key) ? 0 : pair.createRevision;
}

/** Whether a key's delete is a matter of course. */
async function roleOf(
  scope: Scope,
  pair: KeyValue,
  aliveAt: number,
  obstacleOf: LeaseObstacle,
): Promise<Removal['role']> {
  if (isEvent(scope, pair.key)) return 'event';
  const obstacle = await obstacleOf(pair, aliveAt);
  if (obstacle === 'lock') return 'lock';
  if (obstacle === 'leaseGone' || isReplaceable(scope, pair.key)) return 'routine';
  return (metadataOf(scope, pair)?.ownerUids.length ?? 0) > 0 ? 'routine' : 'data';
}
