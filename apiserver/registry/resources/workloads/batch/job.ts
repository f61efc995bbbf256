/** Jobs and CronJobs (k8s: batch/validation). */
import { invalidField, requiredField, unsupportedField } from '../../../../machinery/field-error';
import { sameJson } from '../../../../machinery/json';
import { labelSelectorErrors } from '../../../../machinery/label-validation';
import { dnsLabelProblems } from '../../../../machinery/name-validation';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { isTrueAt, listAt, numberAt, objectAt, textAt, valueAt, withoutFields } from '../../fields';
import { allChanges, immutable, type Validation } from '../../validation/change';
import {
  all,
  atLeast,
  each,
  fields,
  object,
  oneOf,
  required,
  text,
  type Check,
  type FieldErrors,
} from '../../validation/check';
import { scheduleProblem } from './cron-schedule';
import { domainPrefixedPath, qualifiedName } from '../../validation/formats';
import { podTemplate } from '../pod/spec/pod-spec';
import { templateLabelErrors } from '../apps/validation';

const indexedParallelismMax = 100_000;

function indexErrors(spec: JsonObject, at: string): FieldErrors {
  const errors: FieldErrors[number][] = [];
  const isIndexed = spec['completionMode'] === 'Indexed';
  if (spec['maxFailedIndexes'] !== undefined && spec['backoffLimitPerIndex'] === undefined) {
    const detail = 'when maxFailedIndexes is specified';
    errors.push(requiredField(`${at}.backoffLimitPerIndex`, detail));
  }
  if (!isIndexed) {
    for (const name of ['backoffLimitPerIndex', 'maxFailedIndexes', 'successPolicy']) {
      if (spec[name] === undefined) continue;
      errors.push(invalidField(`${at}.${name}`, spec[name], 'requires indexed completion mode'));
    }
    return errors;
  }
  const [completions, failed] = [numberAt(spec, 'completions'), numberAt(spec, 'maxFailedIndexes')];
  const parallelism = numberAt(spec, 'parallelism') ?? 0;
  if (completions === undefined) {
    errors.push(requiredField(`${at}.completions`, 'when completion mode is Indexed'));
  }
  if (parallelism > indexedParallelismMax) {
    const detail = 'must be less than or equal to 100000 when completion mode is Indexed';
    errors.push(invalidField(`${at}.parallelism`, parallelism, detail));
  }
  if (failed !== undefined && completions !== undefined && failed > completions) {
    const detail = 'must be less than or equal to completions';
    errors.push(invalidField(`${at}.maxFailedIndexes`, failed, detail));
  }
  return errors;
}

const exitCodes = fields({
  operator: required(oneOf('In', 'NotIn'), 'valid values: ["In" "NotIn"]'),
  values: (value, at) =>
    listAt(value).length === 0 ? [invalidField(at, null, 'at least one value is required')] : [],
});

const failureRule = all(
  fields({
    action: required(
      oneOf('Count', 'FailIndex', 'FailJob', 'Ignore'),
      'valid values: ["Count" "FailIndex" "FailJob" "Ignore"]',
    ),
    onExitCodes: exitCodes,
    onPodConditions: each(fields({ type: required(qualifiedName) })),
  }),
  object((rule, at) => {
    const count = ['onExitCodes', 'onPodConditions'].filter((name) => rule[name] !== undefined);
    if (count.length === 1) return [];
    const detail =
      count.length === 0
        ? 'specifying one of OnExitCodes and OnPodConditions is required'
        : 'specifying both OnExitCodes and OnPodConditions is not supported';
    // k8s leaves the value out here.
    return [{ reason: 'FieldValueInvalid', field: at, message: `Invalid value: ${detail}` }];
  }),
);

/** A job's pods end, so they do not restart always. */
function restartErrors(spec: JsonObject, at: string): FieldErrors {
  const policy = textAt(spec, 'template', 'spec', 'restartPolicy');
  const place = `${at}.template.spec.restartPolicy`;
  if (policy === 'Always' || policy === '') {
    return [requiredField(place, 'valid values: "OnFailure", "Never"')];
  }
  if (policy !== 'OnFailure' && policy !== 'Never') {
    return [unsupportedField(place, policy, ['OnFailure', 'Never'])];
  }
  if (policy === 'Never' || spec['podFailurePolicy'] === undefined) return [];
  const detail = 'only "Never" is supported when podFailurePolicy is specified';
  return [invalidField(place, policy, detail)];
}

const jobSpec = all(
  fields({
    parallelism: atLeast(0),
    completions: atLeast(0),
    activeDeadlineSeconds: atLeast(0),
    backoffLimit: atLeast(0),
    ttlSecondsAfterFinished: atLeast(0),
    backoffLimitPerIndex: atLeast(0),
    maxFailedIndexes: atLeast(0),
    managedBy: domainPrefixedPath,
    completionMode: oneOf('NonIndexed', 'Indexed'),
  }),
  object(indexErrors),
  fields({ podFailurePolicy: fields({ rules: each(failureRule) }) }),
  object((spec, at) => {
    const mayWait = spec['podFailurePolicy'] === undefined;
    const policies = mayWait ? ['Failed', 'TerminatingOrFailed'] : ['Failed'];
    return oneOf(...policies)(spec['podReplacementPolicy'], `${at}.podReplacementPolicy`);
  }),
  object((spec, at) => podTemplate(objectAt(spec, 'template'), `${at}.template`)),
  object(restartErrors),
);

/** Labels that tie pods to their job, and which of its facts they hold. */
export const jobLabels: Readonly<Record<string, 'name' | 'uid'>> = {
  'controller-uid': 'uid',
  'job-name': 'name',
  'batch.kubernetes.io/controller-uid': 'uid',
  'batch.kubernetes.io/job-name': 'name',
};

/** Unless the client chose the selector, both it and the labels are the server's. */
function generatedLabelErrors(job: JsonObject): FieldErrors {
  if (isTrueAt(job, 'spec', 'manualSelector')) return [];
  const labels = objectAt(job, 'spec', 'template', 'metadata', 'labels');
  return Object.entries(jobLabels).flatMap(([label, fact]) => {
    const wanted = textAt(job, 'metadata', fact);
    const at = `spec.template.metadata.labels[${label}]`;
    if (labels[label] === undefined) return [requiredField(at, `must be '${wanted}'`)];
    return labels[label] === wanted ? [] : [invalidField(at, labels, `must be '${wanted}'`)];
  });
}

const selector = object((spec, at) => {
  const found = spec['selector'];
  if (found === undefined) return [requiredField(`${at}.selector`, '')];
  const errors = labelSelectorErrors(found, `${at}.selector`);
  return errors.length > 0 ? errors : templateLabelErrors(spec, objectAt(found), at);
});

const indexedNames = object((job) => {
  const name = textAt(job, 'metadata', 'name');
  const completions = numberAt(job, 'spec', 'completions') ?? 0;
  if (valueAt(job, 'spec', 'completionMode') !== 'Indexed' || completions === 0) return [];
  const last = `${name}-${String(completions - 1)}`;
  const detail = `will not able to create pod with invalid DNS label: ${last}`;
  return dnsLabelProblems(last).length === 0 ? [] : [invalidField('metadata.name', name, detail)];
});

const job: Check = all(
  object(generatedLabelErrors),
  fields({ spec: all(jobSpec, selector) }),
  indexedNames,
);

/** While a job is suspended, where its pods run and what they ask for may still change. */
function templateChange(now: KubernetesObject, old: KubernetesObject): FieldErrors {
  const isOpen = isTrueAt(old, 'spec', 'suspend');
  const lasting = (each: KubernetesObject): JsonObject => {
    const template = objectAt(each, 'spec', 'template');
    return isOpen ? withoutScheduling(template) : template;
  };
  if (sameJson(lasting(now), lasting(old))) return [];
  const template = valueAt(now, 'spec', 'template');
  return [invalidField('spec.template', template, 'field is immutable')];
}

function withoutScheduling(template: JsonObject): JsonObject {
  const withoutResources = (containers: readonly Json[]): readonly Json[] =>
    containers.map((container) => withoutFields(objectAt(container), 'resources'));
  const spec = objectAt(template, 'spec');
  return {
    ...withoutFields(spec, 'affinity', 'nodeSelector', 'tolerations', 'schedulingGates'),
    containers: withoutResources(listAt(spec, 'containers')),
    initContainers: withoutResources(listAt(spec, 'initContainers')),
  };
}

/** Indexed jobs can be made longer or shorter together with their parallelism. */
function completionsChange(now: KubernetesObject, old: KubernetesObject): FieldErrors {
  if (valueAt(now, 'spec', 'completionMode') !== 'Indexed') {
    return immutable('spec.completions')(now, old);
  }
  const [after, before] = [now, old].map((each) => numberAt(each, 'spec', 'completions'));
  if (after === before || after === numberAt(now, 'spec', 'parallelism')) return [];
  const detail = 'can only be modified in tandem with spec.parallelism';
  return [invalidField('spec.completions', after, detail)];
}

const cronJobSpec = all(
  fields({
    schedule: required(
      text((schedule) => {
        const problem = scheduleProblem(schedule);
        const zone = 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead';
        if (schedule.includes('TZ')) return [zone];
        return problem === undefined ? [] : [problem];
      }),
    ),
    startingDeadlineSeconds: atLeast(0),
    timeZone: text((zone) =>
      zone.split('/').every((part) => /^[A-Za-z._0-9+][A-Za-z._0-9+-]{0,13}$/.test(part))
        ? []
        : [`unknown time zone ${zone}`],
    ),
    concurrencyPolicy: required(oneOf('Allow', 'Forbid', 'Replace')),
    jobTemplate: fields({
      spec: all(
        jobSpec,
        fields({
          selector: (value, at) =>
            value === undefined
              ? []
              : [invalidField(at, value, '`selector` will be auto-generated')],
          manualSelector: (value, at) =>
            value === true ? [unsupportedField(at, value, ['nil', 'false'])] : [],
        }),
      ),
    }),
    successfulJobsHistoryLimit: atLeast(0),
    failedJobsHistoryLimit: atLeast(0),
  }),
);

const cronJobName = text((name) =>
  name.length > 52 ? ['must be no more than 52 characters'] : [],
);

/** By resource. */
export const jobValidations: Readonly<Record<string, Validation>> = {
  cronjobs: {
    check: fields({ spec: cronJobSpec }),
    // A job is named after its CronJob and the minute.
    checkNew: fields({ metadata: fields({ name: cronJobName }) }),
  },
  jobs: {
    check: job,
    change: allChanges(
      completionsChange,
      immutable('spec.selector'),
      templateChange,
      immutable(
        ...['spec.completionMode', 'spec.podFailurePolicy', 'spec.backoffLimitPerIndex'],
        ...['spec.managedBy', 'spec.successPolicy'],
      ),
    ),
  },
};
