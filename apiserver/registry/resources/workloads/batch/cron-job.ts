/** CronJobs (k8s: batch/validation, registry/batch/cronjob). */
import { parseSchedule } from '../../../../machinery/cron-schedule';
import { invalidField, unsupportedField } from '../../../../machinery/field-error';
import { listAt, textAt, valueAt } from '../../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import type { GatedKind } from '../../builtin-kind';
import { inside } from '../../defaults/fill';
import { dropping } from '../../gated-fields';
import { column, containerCells, none, printer, selectorText, since } from '../../printers/columns';
import { templateColumns } from '../../printers/templates';
import {
  all,
  atLeast,
  fields,
  invalidIfSet,
  oneOf,
  required,
  text,
  textThat,
  type FieldErrors,
} from '../../validation/check';
import { podSpecGatesAt } from '../pod/gated-fields';
import { perOptions, podOptions } from '../pod/spec/options';
import { unpairedAnnotations } from '../workload-annotations';
import { cronJobDefaults } from './defaults';
import { gatedJobFields } from './gated-fields';
import { jobSpec, jobWarnings } from './job-spec';

const POD_SPEC = ['spec', 'jobTemplate', 'spec', 'template', 'spec'] as const;

/** Whether the IANA database has a zone of exactly this name. */
function isTimeZone(name: string): boolean {
  if (!/^[A-Z][\w+-]*(\/[A-Z][\w+-]*)*$/.test(name)) return false;
  // ICU also knows Java's abbreviations, such as PST, which are not IANA names.
  if (/^[A-Z]{2}T$/.test(name)) return /^([CEMW]ET|[EHM]ST|GMT|UCT)$/.test(name);
  try {
    const { timeZone } = new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions();
    // Intl ignores case, and resolves an alias to another name.
    return timeZone === name || timeZone.toLowerCase() !== name.toLowerCase();
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

const timeZone = text((name) => {
  if (name === '') return ['timeZone must be nil or non-empty string'];
  if (name.toLowerCase() === 'local') {
    return ['timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones'];
  }
  return isTimeZone(name) ? [] : [`unknown time zone ${name}`];
});

const schedule = text((found) => {
  const parsed = parseSchedule(found.replace(/^(CRON_)?TZ=\S* +/, ''));
  return typeof parsed === 'string' ? [parsed] : [];
});

const hasZoneInSchedule = (job: KubernetesObject | undefined): boolean =>
  textAt(job, 'spec', 'schedule').includes('TZ');

/** Rejects `TZ` or `CRON_TZ` in a schedule, unless the old one had it and `timeZone` is unset. */
function scheduleZoneErrors(job: KubernetesObject, old: KubernetesObject | undefined): FieldErrors {
  if (!hasZoneInSchedule(job)) return [];
  if (hasZoneInSchedule(old) && valueAt(job, 'spec', 'timeZone') === undefined) return [];
  const detail = hasZoneInSchedule(old)
    ? 'cannot use both timeZone field and TZ or CRON_TZ in schedule'
    : 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead';
  return [invalidField('spec.schedule', textAt(job, 'spec', 'schedule'), detail)];
}

const generatedSelector = fields({
  selector: invalidIfSet('`selector` will be auto-generated'),
  manualSelector: (value, at) =>
    value === true ? [unsupportedField(at, value, ['nil', 'false'])] : [],
});

const cronJobSpec = perOptions((options) =>
  fields({
    schedule: required(schedule),
    startingDeadlineSeconds: atLeast(0),
    timeZone,
    concurrencyPolicy: required(oneOf('Allow', 'Forbid', 'Replace')),
    jobTemplate: fields({ spec: all(jobSpec(options), generatedSelector) }),
    successfulJobsHistoryLimit: atLeast(0),
    failedJobsHistoryLimit: atLeast(0),
  }),
);

/** A CronJob's name must leave 11 characters for the start time in the names of its Jobs. */
const shortName = textThat((name) => name.length <= 52, 'must be no more than 52 characters');

const zoneWarning =
  'cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, see ' +
  'https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details';

const cronJobPrinter = printer(
  [
    column('Schedule'),
    column('Timezone'),
    column('Suspend', 'boolean'),
    column('Active', 'integer'),
    column('Last Schedule'),
  ],
  (object, nowMs) => {
    const last = textAt(object, 'status', 'lastScheduleTime');
    return [
      textAt(object, 'spec', 'schedule'),
      textAt(object, 'spec', 'timeZone') || none,
      booleanText(valueAt(object, 'spec', 'suspend')),
      listAt(object, 'status', 'active').length,
      last === '' ? none : since(last, nowMs),
    ];
  },
  templateColumns,
  (object) => [
    ...containerCells(object, ...POD_SPEC),
    selectorText(valueAt(object, 'spec', 'jobTemplate', 'spec', 'selector')),
  ],
);

function booleanText(value: Json | undefined): string {
  if (value === undefined) return '<unset>';
  return value === true ? 'True' : 'False';
}

/** Describes CronJobs. */
export const cronJobKind: GatedKind = (gates) => ({
  group: 'batch',
  kind: 'CronJob',
  shortNames: ['cj'],
  categories: ['all'],
  generationFields: ['spec'],
  gatedFields: gatedJobFields.map((feature) => ({
    ...feature,
    drop: inside('spec', inside('jobTemplate', feature.drop)),
  })),
  defaults: cronJobDefaults(gates),
  prepare: dropping(podSpecGatesAt(...POD_SPEC)),
  validate: (job, old) => [
    ...scheduleZoneErrors(job, old),
    ...cronJobSpec(podOptions(gates, valueAt(old, ...POD_SPEC)))(job['spec'], 'spec'),
    ...unpairedAnnotations(
      gates,
      valueAt(job, 'spec', 'jobTemplate', 'metadata'),
      'spec.jobTemplate.metadata',
    ),
    ...(old === undefined ? shortName(job.metadata.name, 'metadata.name') : []),
  ],
  warnings: (job, old) => [
    ...jobWarnings(gates, 'spec.jobTemplate.spec')(job, old),
    ...(hasZoneInSchedule(job) ? [zoneWarning] : []),
  ],
  printer: cronJobPrinter,
});
