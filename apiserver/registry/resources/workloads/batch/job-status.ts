/**
 * `jobs/status` (k8s: ValidateJobStatusUpdate). Most rules apply only when something that they read
 * changes, so that an inconsistent stored status does not block other writes.
 */
import type { FeatureGates } from '../../../../features';
import {
  duplicateField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../../machinery/field-error';
import { numberAt, objectAt, objectsAt, textAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../../machinery/object';
import { each, fields, isRepeat, type FieldErrors } from '../../validation/check';
import { counts } from '../counts';
import { firstCommonIndex, indexSet } from './indexes';
import { invalidWithoutValue } from './job-policies';
import { isIndexed } from './job-spec';

export function hasJobCondition(status: JsonObject, type: string, value = 'True'): boolean {
  return objectsAt(status, 'conditions').some(
    (found) => found['type'] === type && found['status'] === value,
  );
}

/** The fields of a status, and beside them whether each condition is true. */
function factsOf(job: KubernetesObject): JsonObject {
  const status = objectAt(job, 'status');
  const types = ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet', 'Suspended'];
  const holds = Object.fromEntries(types.map((type) => [type, hasJobCondition(status, type)]));
  return { ...status, ...holds, Finished: holds['Complete'] === true || holds['Failed'] === true };
}

interface Update {
  readonly gates: FeatureGates;
  readonly spec: JsonObject;
  readonly now: JsonObject;
  readonly before: JsonObject;
  readonly is: (condition: string) => boolean;
  readonly was: (condition: string) => boolean;
  readonly changes: (...facts: readonly string[]) => boolean;
  readonly invalid: (field: string, detail: string) => FieldError;
}

const podCounts = counts('active', 'succeeded', 'failed', 'ready', 'terminating');

/** Errors of a write through `/status`. */
export function jobStatusErrors(
  gates: FeatureGates,
  job: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  const now = factsOf(job);
  const before = factsOf(old);
  const update: Update = {
    gates,
    spec: objectAt(job, 'spec'),
    now,
    before,
    is: (condition) => now[condition] === true,
    was: (condition) => before[condition] === true,
    changes: (...facts) => facts.some((fact) => !sameJson(now[fact], before[fact])),
    invalid: (field, detail) => invalidField(`status.${field}`, now[field], detail),
  };
  return [
    ...podCounts(now, 'status'),
    ...uncountedPodErrors(update),
    ...completionTimeErrors(update),
    ...[...conditionProblems(update)].map((problem) =>
      invalidWithoutValue('status.conditions', problem),
    ),
    ...startTimeErrors(update),
    ...indexErrors(update),
    ...counterErrors(update),
  ];
}

function* conditionProblems({ spec, is, was, changes }: Update): Iterable<string> {
  for (const failure of ['Failed', 'FailureTarget'].filter(is)) {
    if (is('Complete') && changes('Complete', failure)) {
      yield `cannot set Complete=True and ${failure}=true conditions`;
    }
    if (is('SuccessCriteriaMet')) {
      yield `cannot set SuccessCriteriaMet=True and ${failure}=true conditions`;
    }
  }
  if (is('Failed') && !is('FailureTarget') && changes('Failed', 'failedIndexes')) {
    yield 'cannot set Failed=True condition without the FailureTarget=true condition';
  }
  if (is('Complete') && !is('SuccessCriteriaMet')) {
    if (changes('Complete', 'SuccessCriteriaMet')) {
      yield 'cannot set Complete=True condition without the SuccessCriteriaMet=true condition';
    }
    if (spec['successPolicy'] !== undefined) {
      yield 'cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True';
    }
  }
  for (const type of ['Failed', 'Complete', 'FailureTarget']) {
    if (was(type) && !is(type)) yield `cannot disable the terminal ${type}=True condition`;
  }
  if (!changes('SuccessCriteriaMet')) return;
  if (was('SuccessCriteriaMet')) {
    yield 'cannot disable the SuccessCriteriaMet=True condition';
  } else if (was('Complete')) {
    yield 'cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions';
  }
}

function* uncountedPodErrors({ now, is, changes, invalid }: Update): Iterable<FieldError> {
  const field = 'uncountedTerminatedPods';
  const seen = new Set<string>();
  const uids = each((uid, at) => {
    const isSeen = isRepeat(seen, textAt(uid));
    if (uid === '') return [invalidField(at, uid, 'must not be empty')];
    return isSeen ? [duplicateField(at, textAt(uid))] : [];
  });
  yield* fields({ succeeded: uids, failed: uids })(now[field], `status.${field}`);
  if (is('Finished') && seen.size > 0 && changes('Finished', field)) {
    yield invalid(field, 'must be empty for finished job');
  }
}

function* completionTimeErrors({
  now,
  before,
  is,
  changes,
  invalid,
}: Update): Iterable<FieldError> {
  const field = 'completionTime';
  const time = textAt(now, field);
  if (changes('Complete', field) && is('Complete') === (time === '')) {
    yield time === ''
      ? requiredField(`status.${field}`, 'completionTime is required for Complete jobs')
      : invalid(field, 'cannot set completionTime when there is no Complete=True condition');
  }
  if (time === '') return;
  // Decoded times are in UTC, so they compare as strings.
  if (time < textAt(now, 'startTime') && changes('startTime', field)) {
    yield invalid(field, 'must be equal to or after `startTime`');
  }
  if (before[field] !== undefined && changes(field)) yield invalid(field, 'field is immutable');
}

function* startTimeErrors(update: Update): Iterable<FieldError> {
  const { gates, spec, now, before, is, was, changes, invalid } = update;
  const isSuspended = spec['suspend'] === true;
  const isEmpty = isSuspended && spec['completions'] === 0;
  const mustHaveStarted =
    is('Finished') && !(isEmpty && gates.isEnabled('EmptyJobWithoutStartTime'));
  if (mustHaveStarted && now['startTime'] === undefined && changes('Finished', 'startTime')) {
    yield requiredField('status.startTime', 'startTime is required for finished job');
  }
  const isResuming = was('Suspended') && hasJobCondition(now, 'Suspended', 'False');
  if (before['startTime'] !== undefined && changes('startTime') && !isSuspended && !isResuming) {
    yield gates.isEnabled('JobStartTimeInvalid')
      ? invalid('startTime', 'field is immutable for unsuspended job once set')
      : requiredField('status.startTime', 'startTime cannot be removed for unsuspended job');
  }
}

function* indexErrors({ spec, now, changes, invalid }: Update): Iterable<FieldError> {
  const completions = numberAt(spec, 'completions');
  const formatErrors = (field: string): FieldErrors =>
    completions === undefined ? [] : indexSet(field, completions)(now[field], `status.${field}`);
  const isWritten = (field: string): boolean => now[field] !== undefined && changes(field);
  if (isWritten('completedIndexes')) {
    yield* formatErrors('completedIndexes');
    const detail = 'cannot set non-empty completedIndexes when non-indexed completion mode';
    if (!isIndexed(spec)) yield invalid('completedIndexes', detail);
  }
  if (isWritten('failedIndexes')) {
    const detail = 'cannot set non-null failedIndexes when backoffLimitPerIndex is null';
    if (spec['backoffLimitPerIndex'] === undefined) yield invalid('failedIndexes', detail);
    else yield* formatErrors('failedIndexes');
  }
  if (completions === undefined || !changes('completedIndexes', 'failedIndexes')) return;
  const index = firstCommonIndex(
    [textAt(now, 'completedIndexes'), textAt(now, 'failedIndexes')],
    completions,
  );
  if (index === undefined) return;
  yield invalid('failedIndexes', `failedIndexes and completedIndexes overlap at index: ${index}`);
}

function* counterErrors({ spec, now, before, is, changes, invalid }: Update): Iterable<FieldError> {
  const count = (field: string): number => numberAt(now, field) ?? 0;
  for (const field of ['active', 'terminating']) {
    if (is('Finished') && count(field) > 0 && changes('Finished', field)) {
      yield invalid(field, `${field}>0 is invalid for finished job`);
    }
  }
  if (
    now['ready'] !== undefined &&
    count('ready') > count('active') &&
    changes('ready', 'active')
  ) {
    yield invalid('ready', 'cannot set more ready pods than active');
  }
  // Scaling an indexed job down takes succeeded indexes away.
  const isElastic = isIndexed(spec) && spec['completions'] === spec['parallelism'];
  for (const field of isElastic ? ['failed'] : ['failed', 'succeeded']) {
    if (count(field) >= (numberAt(before, field) ?? 0)) continue;
    yield invalidField(`status.${field}`, count(field), `cannot decrease the ${field} counter`);
  }
}
