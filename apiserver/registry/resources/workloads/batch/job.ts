/** Jobs (k8s: batch/validation, registry/batch/job). */
import type { FeatureGates } from '../../../../features';
import { invalidField, requiredField } from '../../../../machinery/field-error';
import { pathField } from '../../../../machinery/field-selector';
import { goQuote } from '../../../../machinery/go-quote';
import {
  conditionOf,
  isTrueAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from '../../../../machinery/fields';
import { isJsonObject } from '../../../../machinery/json';
import { labelSelectorErrors, selectorMatches } from '../../../../machinery/label-validation';
import { dnsLabelProblems, labelValueProblems } from '../../../../machinery/name-validation';
import type { KubernetesObject, ObjectMeta } from '../../../../machinery/object';
import type { TablePrinter } from '../../../../machinery/table';
import { humanDuration, parseTime } from '../../../../machinery/time';
import { withMetadata } from '../../../object-meta';
import type { StrategyContext } from '../../../strategy';
import type { GatedKind } from '../../builtin-kind';
import { absent, ensured } from '../../defaults/fill';
import { between, column, countAt, printer, unknown } from '../../printers/columns';
import { templateCells, templateColumns } from '../../printers/templates';
import { allChanges, immutable, type ChangeCheck } from '../../validation/change';
import { all, collect, fields, required, when, type FieldErrors } from '../../validation/check';
import { perOptions } from '../pod/spec/options';
import {
  dropGatedTemplateFields,
  hasUsableSelector,
  selectsTemplate,
  templateOptions,
} from '../templates';
import { fixedAnnotations, PARENT_GROUP, unpairedAnnotations } from '../workload-annotations';
import { jobDefaults } from './defaults';
import { gatedJobFields } from './gated-fields';
import { isIndexed, jobSpec, jobWarnings } from './job-spec';
import { jobStatusErrors } from './job-status';
import { templateChange } from './template-change';

const PREFIX = 'batch.kubernetes.io/';

/** The labels that tie pods to their job. */
function generatedLabels({ name = '', uid = '' }: ObjectMeta): Readonly<Record<string, string>> {
  return {
    'controller-uid': uid,
    'job-name': name,
    [`${PREFIX}controller-uid`]: uid,
    [`${PREFIX}job-name`]: name,
  };
}

/** Unless the client brings its own selector, a job's pods are those with the job's uid. */
function withGeneratedSelector(
  job: KubernetesObject,
  { isNameGenerated = false }: StrategyContext,
): KubernetesObject {
  if (isTrueAt(job, 'spec', 'manualSelector')) return job;
  const { name = '', uid = '', labels } = job.metadata;
  const generated = generatedLabels(job.metadata);
  const labelled = ensured('template', ensured('metadata', ensured('labels', absent(generated))));
  const selecting = ensured(
    'selector',
    ensured('matchLabels', absent({ [`${PREFIX}controller-uid`]: uid })),
  );
  const prepared = { ...job, spec: selecting(labelled(objectAt(job, 'spec'))) };
  // A job that inherits its template's labels gets the generated ones with them: in k8s
  // the two share one map, unless the job was copied to generate its name.
  const inherits =
    labels === undefined
      ? labelValueProblems(name).length === 0
      : !isNameGenerated && labels === valueAt(job, 'spec', 'template', 'metadata', 'labels');
  return inherits ? withMetadata(prepared, { labels: { ...generated, ...labels } }) : prepared;
}

/** Jobs from before Kubernetes 1.27 lack the prefixed labels, and need not get them. */
function requiredLabels(
  job: KubernetesObject,
  old: KubernetesObject | undefined,
): Readonly<Record<string, string>> {
  const labels = Object.entries(generatedLabels(job.metadata));
  const stored = objectAt(old, 'spec', 'template', 'metadata', 'labels');
  const isLegacy =
    old !== undefined && labels.some(([key]) => key.startsWith(PREFIX) && !(key in stored));
  return Object.fromEntries(labels.filter(([key]) => !isLegacy || !key.startsWith(PREFIX)));
}

function generatedSelectorErrors(job: KubernetesObject, old?: KubernetesObject): FieldErrors {
  const spec = objectAt(job, 'spec');
  const { selector, manualSelector, template } = spec;
  if (manualSelector === true || !isJsonObject(selector)) return [];
  const labels = objectAt(template, 'metadata', 'labels');
  const generated = requiredLabels(job, old);
  const errors = collect(Object.entries(generated), ([label, wanted]) => {
    const at = `spec.template.metadata.labels[${label}]`;
    if (labels[label] === undefined) return [requiredField(at, `must be '${wanted}'`)];
    return labels[label] === wanted ? [] : [invalidField(at, labels, `must be '${wanted}'`)];
  });
  if (selectorMatches(selector, generated) || !hasUsableSelector(spec)) return errors;
  return [...errors, invalidField('spec.selector', selector, '`selector` not auto-generated')];
}

const specWithSelector = perOptions((options) =>
  all(
    jobSpec(options),
    fields({ selector: required(labelSelectorErrors) }),
    when(hasUsableSelector, selectsTemplate),
  ),
);

/** The host name of an indexed pod is the job's name and its index. */
function hostNameErrors({ metadata: { name = '' }, spec }: KubernetesObject): FieldErrors {
  const completions = numberAt(spec, 'completions') ?? 0;
  if (!isIndexed(spec) || completions <= 0) return [];
  const last = `${name}-${completions - 1}`;
  const detail = `will not able to create pod with invalid DNS label: ${last}`;
  return dnsLabelProblems(last).length === 0 ? [] : [invalidField('metadata.name', name, detail)];
}

/** An indexed job can be resized together with its parallelism. */
const completionsChange: ChangeCheck = (job, old) => {
  if (!isIndexed(job['spec'])) return immutable('spec.completions')(job, old);
  const [now, was] = [job, old].map((one) => numberAt(one, 'spec', 'completions'));
  if (now === undefined || now === was || now === numberAt(job, 'spec', 'parallelism')) return [];
  const detail = 'can only be modified in tandem with spec.parallelism';
  return [invalidField('spec.completions', now, detail)];
};

const jobPrinter = (gates: FeatureGates): TablePrinter =>
  printer(
    [column('Status'), column('Completions'), column('Duration')],
    (job, nowMs) => [statusText(gates, job), completionsText(job), durationText(job, nowMs)],
    templateColumns,
    templateCells,
  );

function statusText(gates: FeatureGates, job: KubernetesObject): string {
  const has = (type: string): boolean => textAt(conditionOf(job, type), 'status') === 'True';
  if (has('Complete')) return 'Complete';
  if (has('Failed')) return 'Failed';
  if (job.metadata.deletionTimestamp !== undefined) return 'Terminating';
  const others = ['Suspended', 'FailureTarget'];
  if (gates.isEnabled('JobStatusShowsSuccessCriteria')) others.push('SuccessCriteriaMet');
  return others.find(has) ?? 'Running';
}

function completionsText(job: KubernetesObject): string {
  const succeeded = String(countAt(job, 'status', 'succeeded'));
  const completions = numberAt(job, 'spec', 'completions');
  if (completions !== undefined) return `${succeeded}/${String(completions)}`;
  const parallelism = countAt(job, 'spec', 'parallelism');
  return parallelism > 1 ? `${succeeded}/1 of ${String(parallelism)}` : `${succeeded}/1`;
}

function durationText(job: KubernetesObject, nowMs: number): string {
  const start = textAt(job, 'status', 'startTime');
  const end = textAt(job, 'status', 'completionTime');
  if (start === '') return '';
  if (end !== '') return between(start, end);
  const startMs = parseTime(start);
  return startMs === undefined ? unknown : humanDuration(nowMs - startMs);
}

/** Describes Jobs. */
export const jobKind: GatedKind = (gates) => ({
  group: 'batch',
  kind: 'Job',
  categories: ['all'],
  generationFields: ['spec'],
  gatedFields: gatedJobFields,
  defaults: jobDefaults,
  prepare: (job, old, context) =>
    dropGatedTemplateFields(
      old === undefined ? withGeneratedSelector(job, context) : job,
      old,
      context,
    ),
  // The template gets its generated labels after the job's labels have defaulted to it.
  isStoredWithoutDefault: ({ metadata }) => metadata.labels === undefined,
  validate: (job, old) => [
    ...generatedSelectorErrors(job, old),
    ...specWithSelector(templateOptions(gates, old))(job['spec'], 'spec'),
    ...(old === undefined ? unpairedAnnotations(gates, job.metadata) : []),
    ...hostNameErrors(job),
  ],
  validateUpdate: allChanges(
    completionsChange,
    immutable('spec.selector'),
    templateChange(gates),
    immutable(
      'spec.completionMode',
      'spec.podFailurePolicy',
      'spec.backoffLimitPerIndex',
      'spec.managedBy',
      'spec.successPolicy',
    ),
    fixedAnnotations(gates, PARENT_GROUP),
  ),
  validateStatusUpdate: allChanges(fixedAnnotations(gates, PARENT_GROUP), (job, old) =>
    jobStatusErrors(gates, job, old),
  ),
  warnings: jobWarnings(gates, 'spec'),
  garbageCollection: 'orphanDependents',
  missingPolicyWarning:
    'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background ' +
    'to remove them or set propagationPolicy=Orphan to suppress this warning',
  selectableFields: [pathField('status.successful', { path: 'status.succeeded', absent: '0' })],
  unknownFieldText: (field) => `field label ${goQuote(field)} not supported for Job`,
  printer: jobPrinter(gates),
});
