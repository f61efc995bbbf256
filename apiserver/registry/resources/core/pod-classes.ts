/** The classes that pods refer to: PriorityClass and RuntimeClass (k8s: scheduling, node). */
import { forbiddenField } from '../../../machinery/field-error';
import { isTrueAt, numberAt, objectAt, textAt, withoutFields } from '../../../machinery/fields';
import { labelErrors } from '../../../machinery/label-validation';
import type { JsonObject } from '../../../machinery/object';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { allChanges, forbiddenValue, immutable, onChange } from '../validation/change';
import { all, fields, object, oneOf, required } from '../validation/check';
import { dnsLabel } from '../validation/formats';
import { repeats } from '../validation/lists';
import { labelNotice } from '../validation/node-labels';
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

/** The defaults and validation of PriorityClasses. */
export const priorityClassRules: KindRules = {
  defaults: fill.absent({ value: 0, preemptionPolicy: 'PreemptLowerPriority' }),
  checkNew: all(
    priority,
    fields({ preemptionPolicy: required(oneOf('PreemptLowerPriority', 'Never')) }),
  ),
  change: allChanges(
    onChange('value', forbiddenValue('may not be changed in an update.')),
    immutable('preemptionPolicy'),
  ),
  overrides: {
    deletionDenial: (name) =>
      SYSTEM_PRIORITIES.has(name)
        ? 'this is a system priority class and cannot be deleted'
        : undefined,
  },
};

const containerResources = resourceRequirements(containerResourceName);

/** Validates a RuntimeClass's handler, overhead and scheduling. */
export const runtimeClassRules: KindRules = {
  check: fields({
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
  change: immutable('handler'),
  warnings: (found) =>
    Object.keys(objectAt(found, 'scheduling', 'nodeSelector')).flatMap((label) =>
      labelNotice(label, 'scheduling.nodeSelector'),
    ),
};
