/** The classes that pods refer to: PriorityClass and RuntimeClass (k8s: scheduling, node). */
import { forbiddenField } from '../../../machinery/field-error';
import { isTrueAt, numberAt, objectAt, textAt, withoutFields } from '../../../machinery/fields';
import { labelErrors } from '../../../machinery/label-validation';
import type { JsonObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import type { BuiltinKind, GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { ageColumn, ageOf, column, countAt, nameColumn, printer } from '../printers/columns';
import {
  allChanges,
  always,
  forbiddenValue,
  immutable,
  onChange,
  onCreate,
} from '../validation/change';
import { all, fields, object, oneOf, required } from '../validation/check';
import { dnsLabel } from '../validation/formats';
import { repeats } from '../validation/lists';
import { labelNotice } from '../validation/node-labels';
import { withOlderCauses, type OlderCause } from '../validation/older-causes';
import { containerResourceName, resourceRequirements } from '../validation/quantities';
import { tolerations } from '../validation/scheduling';

const USER_PRIORITY_MAX = 1_000_000_000;
const SYSTEM_PRIORITIES: ReadonlyMap<string, number> = new Map([
  ['system-cluster-critical', 2_000_000_000],
  ['system-node-critical', 2_000_001_000],
]);

function systemClassProblem(name: string, found: JsonObject): string | undefined {
  const value = SYSTEM_PRIORITIES.get(name);
  if (value === undefined) return `${name} is not a known system priority class`;
  if (value !== numberAt(found, 'value')) return `value of ${name} PriorityClass must be ${value}`;
  return isTrueAt(found, 'globalDefault')
    ? `globalDefault of ${name} PriorityClass must be false`
    : undefined;
}

const priority = object((found) => {
  const name = textAt(found, 'metadata', 'name');
  if (name.startsWith('system-')) {
    const problem = systemClassProblem(name, found);
    const rule = "priority class names with 'system-' prefix are reserved for system use only";
    return problem === undefined
      ? []
      : [forbiddenField('metadata.name', `${rule}. error: ${problem}`)];
  }
  const detail = `maximum allowed value of a user defined priority is ${USER_PRIORITY_MAX}`;
  return (numberAt(found, 'value') ?? 0) > USER_PRIORITY_MAX
    ? [forbiddenField('value', detail)]
    : [];
});

const priorityClassPrinter: TablePrinter = {
  columns: [
    nameColumn,
    column('Value', 'integer'),
    column('Global-Default', 'boolean'),
    ageColumn,
    column('PreemptionPolicy'),
  ],
  cells: (object, nowMs) => [
    object.metadata.name ?? '',
    countAt(object, 'value'),
    isTrueAt(object, 'globalDefault'),
    ageOf(object, nowMs),
    textAt(object, 'preemptionPolicy'),
  ],
};

/** Describes PriorityClasses. */
export const priorityClassKind: BuiltinKind = {
  group: 'scheduling.k8s.io',
  kind: 'PriorityClass',
  shortNames: ['pc'],
  generationFields: [],
  defaults: fill.absent({ value: 0, preemptionPolicy: 'PreemptLowerPriority' }),
  validate: onCreate(
    priority,
    fields({ preemptionPolicy: required(oneOf('PreemptLowerPriority', 'Never')) }),
  ),
  validateUpdate: allChanges(
    onChange('value', forbiddenValue('may not be changed in an update.')),
    immutable('preemptionPolicy'),
  ),
  deletionDenial: (name) =>
    SYSTEM_PRIORITIES.has(name)
      ? 'this is a system priority class and cannot be deleted'
      : undefined,
  printer: priorityClassPrinter,
};

const containerResources = resourceRequirements(containerResourceName);

const runtimeClassErrors = always(
  fields({
    handler: required(dnsLabel),
    overhead: object(({ podFixed }, at) => containerResources({ limits: podFixed }, at)),
    scheduling: fields({
      nodeSelector: labelErrors,
      tolerations: all(
        tolerations,
        repeats((item) => withoutFields(objectAt(item), 'tolerationSeconds')),
      ),
    }),
  }),
);

const OLDER_CAUSES: readonly OlderCause[] = [
  {
    before: 'DeclarativeClassValidation',
    error: /^handler: Required/,
    was: ({ field }) => dnsLabel('', field),
  },
  {
    before: 'RuntimeClassTolerationPath',
    error: /^scheduling\.tolerations\[\d+\]\./,
    was: (error) => [{ ...error, field: error.field.replace('[', '.tolerations[') }],
  },
];

/** Describes RuntimeClasses. */
export const runtimeClassKind: GatedKind = (gates) => ({
  group: 'node.k8s.io',
  kind: 'RuntimeClass',
  requiresQualifiedFinalizers: false,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  validate: (found) => withOlderCauses(gates, OLDER_CAUSES, runtimeClassErrors(found)),
  validateUpdate: immutable('handler'),
  warnings: (found) =>
    Object.keys(objectAt(found, 'scheduling', 'nodeSelector')).flatMap((label) =>
      labelNotice(label, 'scheduling.nodeSelector'),
    ),
  printer: printer([column('Handler')], (object) => [textAt(object, 'handler')]),
});
