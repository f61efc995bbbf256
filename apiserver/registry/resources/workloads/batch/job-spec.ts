/** The spec of a Job, also as a CronJob's template (k8s: batch/validation, api/job). */
import type { FeatureGates } from '../../../../features';
import { invalidField, requiredField, unsupportedField } from '../../../../machinery/field-error';
import { numberAt, objectAt, textAt } from '../../../../machinery/fields';
import type { Json, JsonObject } from '../../../../machinery/object';
import type { Strategy } from '../../../strategy';
import {
  all,
  fields,
  invalidIfSet,
  maxBytes,
  object,
  oneOf,
  optional,
  required,
  requiredPointer,
  when,
} from '../../validation/check';
import { domainPrefixedPath } from '../../validation/formats';
import { counts, upTo } from '../counts';
import { perOptions } from '../pod/spec/options';
import { podTemplate } from '../pod/validation';
import { hostNameWarnings, podWarnings } from '../pod/warnings/pod-warnings';
import { isNewGeneration } from '../templates';
import { podFailurePolicy, successPolicy } from './job-policies';

/** The status lists indexes, so their number is limited; a larger job has lower limits. */
const INDEXES_MAX = 100_000;
const LARGE_JOB_INDEXES_MAX = 10_000;

/** Whether each pod of a job's spec has a completion index. */
export function isIndexed(spec: Json | undefined): boolean {
  return textAt(spec, 'completionMode') === 'Indexed';
}

const isLarge = (spec: JsonObject): boolean => (numberAt(spec, 'completions') ?? 0) > INDEXES_MAX;

const largeJobLimit = upTo(
  LARGE_JOB_INDEXES_MAX,
  `when completions are above ${INDEXES_MAX} and used with backoff limit per index`,
);

const indexed = all(
  fields({
    completions: requiredPointer('when completion mode is Indexed'),
    parallelism: upTo(INDEXES_MAX, 'when completion mode is Indexed'),
    maxFailedIndexes: upTo(INDEXES_MAX),
  }),
  when(
    (spec) =>
      (numberAt(spec, 'maxFailedIndexes') ?? 0) > (numberAt(spec, 'completions') ?? Infinity),
    fields({ maxFailedIndexes: invalidIfSet('must be less than or equal to completions') }),
  ),
  when(
    (spec) => isLarge(spec) && spec['backoffLimitPerIndex'] !== undefined,
    fields({
      maxFailedIndexes: all(
        requiredPointer(`must be specified when completions is above ${INDEXES_MAX}`),
        largeJobLimit,
      ),
      parallelism: largeJobLimit,
    }),
  ),
  successPolicy,
);

const needsIndexes = invalidIfSet('requires indexed completion mode');

const replacementPolicy = object((spec, at) => {
  const policies =
    spec['podFailurePolicy'] === undefined ? ['Failed', 'TerminatingOrFailed'] : ['Failed'];
  return oneOf(...policies)(spec['podReplacementPolicy'], `${at}.podReplacementPolicy`);
});

/** A job's pods must end. `Always` is the default, so it is reported as missing. */
const restartPolicy = object((spec, at) => {
  const policy = textAt(spec, 'template', 'spec', 'restartPolicy');
  const path = `${at}.template.spec.restartPolicy`;
  if (policy === 'Never') return [];
  if (policy === 'Always') return [requiredField(path, 'valid values: "OnFailure", "Never"')];
  if (policy !== 'OnFailure') return [unsupportedField(path, policy, ['OnFailure', 'Never'])];
  if (spec['podFailurePolicy'] === undefined) return [];
  return [
    invalidField(path, policy, 'only "Never" is supported when podFailurePolicy is specified'),
  ];
});

const beforeTemplate = all(
  counts(
    'parallelism',
    'completions',
    'activeDeadlineSeconds',
    'backoffLimit',
    'ttlSecondsAfterFinished',
    'backoffLimitPerIndex',
    'maxFailedIndexes',
  ),
  when(
    ({ maxFailedIndexes }) => maxFailedIndexes !== undefined,
    fields({ backoffLimitPerIndex: requiredPointer('when maxFailedIndexes is specified') }),
  ),
  fields({
    managedBy: optional(required(all(domainPrefixedPath, maxBytes(63)))),
    completionMode: oneOf('NonIndexed', 'Indexed'),
  }),
  when(isIndexed, indexed),
  when(
    ({ completionMode = 'NonIndexed' }) => completionMode === 'NonIndexed',
    fields({ backoffLimitPerIndex: needsIndexes, maxFailedIndexes: needsIndexes }),
  ),
  podFailurePolicy,
  when((spec) => !isIndexed(spec), fields({ successPolicy: needsIndexes })),
  replacementPolicy,
);

/** Checks a Job's spec, except for its selector. */
export const jobSpec = perOptions((options) =>
  all(beforeTemplate, fields({ template: podTemplate(options) }), restartPolicy),
);

const tooManyIndexes =
  'In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than ' +
  '10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail';

/** Warnings about an object whose job spec is at `at`. */
export function jobWarnings(gates: FeatureGates, at: string): Strategy['warnings'] {
  return (owner, old) => {
    if (!isNewGeneration(owner, old)) return [];
    const spec = objectAt(owner, ...at.split('.'));
    const isWide = (numberAt(spec, 'parallelism') ?? 0) > LARGE_JOB_INDEXES_MAX;
    return [
      ...(old === undefined ? hostNameWarnings(owner.metadata) : []),
      ...(isIndexed(spec) && isLarge(spec) && isWide ? [`${at}: ${tooManyIndexes}`] : []),
      ...podWarnings(gates, objectAt(spec, 'template'), `${at}.template`),
    ];
  };
}
