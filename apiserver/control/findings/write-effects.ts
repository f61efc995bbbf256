/**
 * Classifies a write. It is a change, which explains some repetition by any client, or it is idle:
 * it changed nothing or only timestamps, or undid its own client's last change of the status.
 */
import type { ObservedWrite } from '../findings-surface';
import { changedFields } from './changed-fields';
import { describeChange, digested, type DigestedChange } from './field-values';
import type { Revert, Reverts } from './reverts';
import { clientKey, type Sighting } from './sighting';

/** A write that made no progress. */
export interface IdleWrite {
  readonly effect: 'nothing' | 'timestamp' | 'flip';
  /** Empty for `nothing`. */
  readonly field: string;
  /** For the evidence. */
  readonly text: string;
}

/** What a write did. */
export interface WriteEffect {
  readonly isChange: boolean;
  readonly idle?: IdleWrite;
  /** A timestamp that a change set among other fields. */
  readonly stampedField?: string | undefined;
  readonly reverts?: readonly Revert[];
}

/** A write as the detectors see it. `isOwn` marks one of keelson's own controllers. */
export interface SeenWrite extends WriteEffect, ObservedWrite {
  readonly sighting: Sighting;
  readonly isOwn: boolean;
}

/** A write that changes more fields is a change, whatever their values are. */
const FIELDS_COMPARED_MAX = 64;

/** A status field that follows `metadata.generation`, which even a timestamp may raise. */
const OBSERVED_GENERATION = /^status\b.*\.observedGeneration$/;

/** Records the write in `history`. */
export function effectOf(
  { sighting, previous, current, isOwn }: Omit<SeenWrite, keyof WriteEffect>,
  history: Reverts,
): WriteEffect {
  if (current === undefined) history.forget(sighting);
  const isCompared = previous && current && (!isOwn || history.knows(sighting));
  if (!isCompared) return { isChange: previous !== current };
  const all = previous === current ? [] : changedFields(previous.object, current.object);
  if (all.length === 0)
    return { isChange: false, idle: { effect: 'nothing', field: '', text: 'no change' } };
  const changes = all
    .filter(({ path }) => !OBSERVED_GENERATION.test(path))
    .slice(0, FIELDS_COMPARED_MAX)
    .map((change) => digested(change, sighting.timeMs));
  const [first] = changes;
  if (first === undefined) return { isChange: false };
  const real = changes.filter(({ beforeDigest, afterDigest }) => beforeDigest !== afterDigest);
  const isComplete = all.length <= FIELDS_COMPARED_MAX;
  if (real.length === 0 && isComplete) return idleWrite('timestamp', sighting, first);
  const reverts = history.record(sighting, real);
  // Only in the status: tests switch other fields back and forth on purpose.
  const flips = reverts.filter(
    ({ change, other }) =>
      clientKey(other) === clientKey(sighting.client) && /^status\b/.test(change.path),
  );
  if (flips[0] && flips.length === real.length) return idleWrite('flip', sighting, flips[0].change);
  const stampedField = changes.find(({ hasTimestamp }) => hasTimestamp)?.path;
  return { isChange: true, stampedField, reverts };
}

/** A change as evidence, without the value of a Secret. */
export function textOf({ target }: Sighting, change: DigestedChange): string {
  return describeChange(change, target.resource === 'secrets');
}

function idleWrite(effect: IdleWrite['effect'], by: Sighting, change: DigestedChange): WriteEffect {
  return { isChange: false, idle: { effect, field: change.path, text: textOf(by, change) } };
}
