/** Warnings about node labels that are deprecated (k8s: pkg/api/node). */
import { listAt, textAt } from '../../../machinery/fields';
import type { Json } from '../../../machinery/object';

const replaced = (since: string, label: string): string =>
  `deprecated since ${since}; use "${label}" instead`;

/** The deprecation notice, by label. */
export const deprecatedNodeLabels: ReadonlyMap<string, string> = new Map([
  ['beta.kubernetes.io/arch', replaced('v1.14', 'kubernetes.io/arch')],
  ['beta.kubernetes.io/os', replaced('v1.14', 'kubernetes.io/os')],
  ['beta.kubernetes.io/instance-type', replaced('v1.17', 'node.kubernetes.io/instance-type')],
  ['failure-domain.beta.kubernetes.io/region', replaced('v1.17', 'topology.kubernetes.io/region')],
  ['failure-domain.beta.kubernetes.io/zone', replaced('v1.17', 'topology.kubernetes.io/zone')],
  ['app.kubernetes.io/created-by', 'deprecated since v1.9'],
  [
    'scheduler.alpha.kubernetes.io/preferAvoidPods',
    'deprecated since v1.22; use Taints and Tolerations instead',
  ],
  ['node-role.kubernetes.io/master', 'use "node-role.kubernetes.io/control-plane" instead'],
]);

/** Warns if a field names a deprecated label. */
export function nodeLabelWarnings(key: string, at: string): readonly string[] {
  const notice = deprecatedNodeLabels.get(key);
  return notice === undefined ? [] : [`${at}: ${key} is ${notice}`];
}

/** Warns of deprecated labels in the `matchExpressions` of a term or selector. */
export function nodeTermWarnings(term: Json | undefined, at: string): readonly string[] {
  return listAt(term, 'matchExpressions').flatMap((expression, i) =>
    nodeLabelWarnings(textAt(expression, 'key'), `${at}.matchExpressions[${i}].key`),
  );
}

/** As `nodeLabelWarnings`, in the shorter form that does not repeat the label. */
export function labelNotice(key: string, at: string): readonly string[] {
  const notice = deprecatedNodeLabels.get(key);
  return notice === undefined ? [] : [`${at}: ${notice}`];
}
