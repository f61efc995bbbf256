/** What the kinds with `spec.selector` and `spec.template` share. */
import type { FeatureGates } from '../../../features';
import { invalidField } from '../../../machinery/field-error';
import { objectAt, valueAt } from '../../../machinery/fields';
import { isJsonObject } from '../../../machinery/json';
import { labelSelectorErrors, selectorMatches } from '../../../machinery/label-validation';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import { absent, inside, type Fill } from '../defaults/fill';
import { dropping } from '../gated-fields';
import {
  all,
  alwaysOneOf,
  fields,
  forbiddenIfSet,
  invalidIfSet,
  object,
  when,
  type Check,
} from '../validation/check';
import { podSpecGatesAt } from './pod/gated-fields';
import { podOptions, type PodOptions } from './pod/spec/options';
import { hostNameWarnings, podWarnings } from './pod/warnings/pod-warnings';

export const dropGatedTemplateFields = dropping(podSpecGatesAt('spec', 'template', 'spec'));

/** How to validate `spec.template` of an object that replaces `old`. */
export function templateOptions(
  gates: FeatureGates,
  old: KubernetesObject | undefined,
): PodOptions {
  return podOptions(gates, valueAt(old, 'spec', 'template', 'spec'));
}

/** Warnings about a spec are not repeated while it stays the same. */
export function isNewGeneration(
  object: KubernetesObject,
  old: KubernetesObject | undefined,
): boolean {
  return old === undefined || object.metadata.generation !== old.metadata.generation;
}

/** Warnings about `spec.template`, if the spec is new. */
export function templateWarnings(
  gates: FeatureGates,
  object: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  if (!isNewGeneration(object, old)) return [];
  return podWarnings(gates, objectAt(object, 'spec', 'template'), 'spec.template');
}

/** Warnings about `spec.template`, and for a new object also about its name. */
export function nameAndTemplateWarnings(
  gates: FeatureGates,
  object: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  return [
    ...(old === undefined ? hostNameWarnings(object.metadata) : []),
    ...templateWarnings(gates, object, old),
  ];
}

/** Whether a spec's selector can be evaluated. An absent one can: it matches nothing. */
export function hasUsableSelector({ selector }: JsonObject): boolean {
  return labelSelectorErrors(selector, '').length === 0;
}

/** Checks a spec: a selector that misses its own template would create pods without end. */
export const selectsTemplate = object(({ selector, template }, at) => {
  const labels = valueAt(template, 'metadata', 'labels');
  if (isJsonObject(selector) && selectorMatches(selector, labels)) return [];
  const detail = '`selector` does not match template `labels`';
  return [invalidField(`${at}.template.metadata.labels`, labels, detail)];
});

/** A valid selector that does not match every pod. `kind` is for the message. */
export function narrowSelector(kind: string): Check {
  return all(
    labelSelectorErrors,
    when(
      (selector) => Object.keys(selector).length === 0,
      invalidIfSet(`empty selector is invalid for ${kind}`),
    ),
  );
}

/** Checks a spec. Kubernetes skips the template if the selector is unusable. */
export function selectedTemplate(unusableDetail: string, template: Check): Check {
  const usable = all(selectsTemplate, template);
  const unusable = fields({ selector: invalidIfSet(unusableDetail) });
  return object((spec, at) => (hasUsableSelector(spec) ? usable : unusable)(spec, at));
}

/** Checks a template whose pods must run indefinitely. */
export function neverEnding(kind: string): Check {
  return fields({
    spec: fields({
      restartPolicy: alwaysOneOf('Always'),
      activeDeadlineSeconds: forbiddenIfSet(`activeDeadlineSeconds in ${kind} is not Supported`),
    }),
  });
}

/** An object without labels gets those of its template: the same map, not a copy. */
export const labelsFromTemplate: Fill = (owner) => {
  const labels = valueAt(owner, 'spec', 'template', 'metadata', 'labels');
  return labels === undefined ? owner : inside('metadata', absent({ labels }))(owner);
};
