/** Warnings about valid pods and pod templates (k8s: pkg/api/pod/warnings.go). */
import type { FeatureGates } from '../../../../../features';
import {
  listAt,
  numberAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
  valueAt,
} from '../../../../../machinery/fields';
import { isJsonObject } from '../../../../../machinery/json';
import { dnsLabelProblems, labelValueProblems } from '../../../../../machinery/name-validation';
import type { Json, JsonObject, ObjectMeta } from '../../../../../machinery/object';
import { ipWarningsFor } from '../../../validation/addresses';
import { fieldAt, isRepeat } from '../../../validation/check';
import {
  deprecatedNodeLabels,
  nodeLabelWarnings,
  nodeTermWarnings,
} from '../../../validation/node-labels';
import { appArmorWarnings, seccompWarnings } from '../profile-annotations';
import { containerWarnings } from './containers';
import { POD_WARNINGS_MAX } from './limits';
import { volumeWarnings } from './volumes';

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';
const PREFERRED = 'preferredDuringSchedulingIgnoredDuringExecution';

const useSysctls = 'non-functional in v1.11+; use the "sysctls" field instead';
const deprecatedAnnotations = Object.entries({
  'scheduler.alpha.kubernetes.io/critical-pod':
    'non-functional in v1.16+; use the "priorityClassName" field instead',
  'security.alpha.kubernetes.io/sysctls': useSysctls,
  'security.alpha.kubernetes.io/unsafe-sysctls': useSysctls,
});

/** Warnings about the template at `at`, or about a pod if `at` is empty. */
export function podWarnings(gates: FeatureGates, pod: JsonObject, at: string): readonly string[] {
  const spec = objectAt(pod, 'spec');
  const specAt = fieldAt(at, 'spec');
  const sources = [
    schedulingWarnings(gates, spec, specAt),
    annotationWarnings(pod, at),
    volumeWarnings(gates, spec, specAt),
    fieldWarnings(gates, spec, specAt),
    containerWarnings(gates, spec, specAt),
  ];
  const warnings: string[] = [];
  for (const source of sources) {
    for (const warning of source) {
      if (warnings.push(warning) === POD_WARNINGS_MAX) return warnings;
    }
  }
  return warnings;
}

/** Warns of a name that is valid, but not as a host name; `usage` says where it ends up. */
export function hostNameWarnings(
  { name = '' }: ObjectMeta,
  usage = 'Pod names and hostnames',
): readonly string[] {
  const problems = dnsLabelProblems(name);
  if (problems.length === 0) return [];
  return [
    `metadata.name: this is used in ${usage}, which can result in surprising behavior; ` +
      `a DNS label is recommended: [${problems.join(' ')}]`,
  ];
}

function* annotationWarnings(pod: JsonObject, at: string): Iterable<string> {
  const annotations = valueAt(pod, 'metadata', 'annotations');
  if (!isJsonObject(annotations)) return;
  for (const [key, notice] of deprecatedAnnotations) {
    if (key in annotations) yield `${fieldAt(at, 'metadata')}.annotations[${key}]: ${notice}`;
  }
  yield* seccompWarnings(pod, at);
  // A pod got these when its annotations were copied to the fields.
  if (at !== '') yield* appArmorWarnings(pod, at);
}

function* schedulingWarnings(gates: FeatureGates, spec: JsonObject, at: string): Iterable<string> {
  for (const key of Object.keys(objectAt(spec, 'nodeSelector'))) {
    const notice = deprecatedNodeLabels.get(key);
    if (notice !== undefined) yield `${at}.nodeSelector[${key}]: ${notice}`;
  }
  for (const [kind, terms] of Object.entries(objectAt(spec, 'affinity'))) {
    const path = `${at}.affinity.${kind}`;
    if (kind === 'nodeAffinity') yield* nodeAffinityWarnings(gates, objectAt(terms), path);
    else yield* podAffinityWarnings(objectAt(terms), path);
  }
  for (const [i, constraint] of listAt(spec, 'topologySpreadConstraints').entries()) {
    const path = `${at}.topologySpreadConstraints[${i}]`;
    yield* nodeLabelWarnings(textAt(constraint, 'topologyKey'), `${path}.topologyKey`);
    yield* nullSelectorWarnings(constraint, path);
  }
}

function* nodeAffinityWarnings(
  gates: FeatureGates,
  affinity: JsonObject,
  at: string,
): Iterable<string> {
  for (const [i, term] of listAt(affinity, REQUIRED, 'nodeSelectorTerms').entries()) {
    yield* nodeTermWarnings(term, `${at}.${REQUIRED}.nodeSelectorTerms[${i}]`);
  }
  for (const [i, { preference }] of objectsAt(affinity, PREFERRED).entries()) {
    const path = `${at}.${PREFERRED}[${i}].preference`;
    yield* nodeTermWarnings(preference, path);
    if (!gates.isEnabled('NodeSelectorValueValidation')) continue;
    for (const [j, expression] of listAt(preference, 'matchExpressions').entries()) {
      yield* labelValueWarnings(
        textsAt(expression, 'values'),
        `${path}.matchExpressions[${j}].values`,
      );
    }
  }
}

function labelValueWarnings(values: readonly string[], at: string): readonly string[] {
  return values.flatMap((value, i) =>
    labelValueProblems(value).map((problem) => `${at}[${i}]: ${value} is invalid, ${problem}`),
  );
}

function* podAffinityWarnings(affinity: JsonObject, at: string): Iterable<string> {
  for (const [i, term] of listAt(affinity, REQUIRED).entries()) {
    yield* nullSelectorWarnings(term, `${at}.${REQUIRED}[${i}]`);
  }
  for (const [i, { podAffinityTerm }] of objectsAt(affinity, PREFERRED).entries()) {
    yield* nullSelectorWarnings(podAffinityTerm, `${at}.${PREFERRED}[${i}].podAffinityTerm`);
  }
}

function nullSelectorWarnings(term: Json | undefined, at: string): readonly string[] {
  if (valueAt(term, 'labelSelector') !== undefined) return [];
  return [`${at}.labelSelector: a null labelSelector results in matching no pod`];
}

function* fieldWarnings(gates: FeatureGates, spec: JsonObject, at: string): Iterable<string> {
  const ipWarnings = ipWarningsFor(gates);
  const addresses = new Set<string>();
  for (const [i, alias] of listAt(spec, 'hostAliases').entries()) {
    const ip = textAt(alias, 'ip');
    const path = `${at}.hostAliases[${i}].ip`;
    if (isRepeat(addresses, ip)) yield `${path}: duplicate ip "${ip}"`;
    yield* ipWarnings(ip, path);
  }
  const secrets = new Set<string>();
  for (const [i, secret] of listAt(spec, 'imagePullSecrets').entries()) {
    const name = textAt(secret, 'name');
    const path = `${at}.imagePullSecrets[${i}].name`;
    if (isRepeat(secrets, name)) yield `${path}: duplicate name ${JSON.stringify(name)}`;
    if (name === '') yield `${path}: invalid empty name ""`;
  }
  if ((numberAt(spec, 'terminationGracePeriodSeconds') ?? 0) < 0) {
    const notice = 'must be >= 0; negative values are invalid and will be treated as 1';
    yield `${at}.terminationGracePeriodSeconds: ${notice}`;
  }
  for (const [i, ip] of textsAt(spec, 'dnsConfig', 'nameservers').entries()) {
    yield* ipWarnings(ip, `${at}.dnsConfig.nameservers[${i}]`);
  }
}
