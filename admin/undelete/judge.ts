/** Decides what happens to one key, by comparing its old version with the store. */
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue, Kv, Revision } from '../../store';
import { unlessForbidden } from './forbidden';
import type { History } from './history';
import { isControllerMade, isEvent, isTerminating, metadataOf, namespaceKeyOf } from './kubernetes';
import type { Scope } from './kubernetes';
import type { LeaseObstacle } from './leases';
import type { Survey } from './survey';
import { intactVersion, type Version } from './versions';

/** A put that requires the key to be at `modRevision`, which is 0 for an absent key. */
export type Write = Pick<Version, 'key' | 'value' | 'leaseId' | 'modRevision' | 'aliveAt'>;

/** Why a key is not written. */
export type Skip =
  | 'same'
  | 'exists'
  | 'updated'
  | 'held'
  | 'rewritten'
  | 'leaseGone'
  | 'leaseNamed'
  | 'lock'
  | 'terminating'
  | 'inTerminating'
  | 'newer';

/** `isLoss`: the user lacks something that they asked for. `isOlder`: the key had a later value. */
export type Judgement =
  | { readonly skip: Skip; readonly isLoss: boolean }
  | { readonly write: Write; readonly isOlder: boolean };

export interface JudgeOptions {
  /** Reads the present. */
  readonly kv: Pick<Kv, 'get'>;
  /** The running store's past, also if the versions come from a backup. */
  readonly history: History;
  readonly found: Survey;
  readonly obstacleOf: LeaseObstacle;
  /** The user has named a point in time, and so asked for the values of that time. */
  readonly allowsOlder: boolean;
  /** Each version is its key's last, and only the keys that are absent now were asked for. */
  readonly isSince: boolean;
  readonly overwrite?: boolean | undefined;
  readonly withoutLease?: boolean | undefined;
}

/** Returns the function that judges a version. It changes nothing. */
export function judgeWith(options: JudgeOptions): (old: Version) => Promise<Judgement> {
  const { kv, history, obstacleOf, isSince } = options;
  const { scope } = history;
  const namespaces = new Map<string, Promise<boolean>>();
  const isNamespaceTerminating = (key: Uint8Array | undefined): Promise<boolean> | false => {
    if (key === undefined) return false;
    return namespaces.getOrInsertComputed(bytesId(key), () => isKeyTerminating(key, options));
  };
  const lost = (skip: Skip): Judgement => ({ skip, isLoss: true });
  return async (old) => {
    const { keyValue: now } = await kv.get(old.key);
    if (old.newer) return { skip: 'newer', isLoss: old.newer === 'data' && now === undefined };
    if (isTerminating(scope, old)) return lost('terminating');
    if (now !== undefined && equalBytes(now.value, old.value)) {
      return { skip: 'same', isLoss: false };
    }
    const obstacle = await obstacleOf(old, old.aliveAt);
    // No flag brings a lock back, and its holder would have released it anyway.
    if (obstacle === 'lock') return { skip: 'lock', isLoss: false };
    const isKept = now !== undefined && isUpdate(now, old) && !isTerminating(scope, now);
    if (isKept && !options.allowsOlder) return { skip: 'updated', isLoss: false };
    if (now !== undefined && options.overwrite !== true) {
      const isMade = isControllerMade(scope, now);
      if (isTerminating(scope, now)) return { skip: 'held', isLoss: !(isSince && isMade) };
      return { skip: 'exists', isLoss: !isSince && !isMade && isReplacement(now, old, options) };
    }
    const isOlder = !isSince && (await hadLaterValue(old, now !== undefined, options));
    if (isOlder && !options.allowsOlder) return lost('rewritten');
    if (await isNamespaceTerminating(namespaceKeyOf(scope, old))) return lost('inTerminating');
    if (obstacle === 'leaseNamed') return lost(obstacle);
    if (obstacle && options.withoutLease !== true) {
      // An Event that has expired would be gone without the accident too.
      return { skip: obstacle, isLoss: !isEvent(scope, old.key) };
    }
    const modRevision = now?.modRevision ?? (0 as Revision);
    const leaseId = obstacle ? NO_ID : old.leaseId;
    const { key, value, aliveAt } = old;
    return { write: { key, value, leaseId, modRevision, aliveAt }, isOlder };
  };
}

/** Whether a key that another client has written since the plan may stay as it is. */
export function isAcceptedInPlace(
  scope: Scope,
  now: KeyValue,
  { isSince, overwrite }: Pick<JudgeOptions, 'isSince' | 'overwrite'>,
): boolean {
  if (isTerminating(scope, now)) return isSince && isControllerMade(scope, now);
  return isControllerMade(scope, now) || (isSince && overwrite !== true);
}

/** Whether the key was never deleted. In another cluster, a revision can be the same by chance. */
function isUpdate(now: KeyValue, old: Version): boolean {
  return now.createRevision === old.createRevision && now.modRevision > old.modRevision;
}

/** Whether another key has taken the place of the deleted one. An update is no such case. */
function isReplacement(now: KeyValue, old: Version, { history }: JudgeOptions): boolean {
  if (isUpdate(now, old)) return false;
  const uid = metadataOf(history.scope, old)?.uid ?? '';
  return uid === '' || uid !== metadataOf(history.scope, now)?.uid;
}

/** Whether the key had another value when it was last deleted, or may have had one. */
async function hadLaterValue(
  old: Version,
  exists: boolean,
  { history, found }: JudgeOptions,
): Promise<boolean> {
  // To overwrite a key with what a certain deletion took is to ask for that value.
  if (exists && old.removedAt !== undefined) return false;
  if (!exists && old.wasRewritten === true) return true;
  const { revision = 0, modRevision = 0, isHeld = false } = found.last.get(bytesId(old.key)) ?? {};
  if (modRevision <= (old.removedAt ?? old.modRevision)) return false;
  const stored = await history.deletedAt(old.key, revision);
  // An object that has been held since compacted history is replaced by what a backup has.
  if (isHeld && stored === undefined) return false;
  const last = stored && (await intactVersion(history.scope, found, stored, revision));
  return last === undefined || !equalBytes(last.value, old.value);
}

/** A user who may not read the Namespace cannot know. */
async function isKeyTerminating(key: Uint8Array, { kv, history }: JudgeOptions): Promise<boolean> {
  const { keyValue } = (await unlessForbidden(kv.get(key))) ?? {};
  return keyValue !== undefined && isTerminating(history.scope, keyValue);
}
