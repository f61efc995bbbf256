/**
 * Decides a CRD's accepted names and conditions (k8s: naming_controller.go and
 * establishing_controller.go). A name belongs to the first CRD in its group that was given it. A
 * CRD that requests a taken name keeps its current ones and reports `NamesAccepted: False`.
 */
import { conditionOf, objectAt, objectsAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { readNames, type ResourceNames } from './definition';

/** A condition of a definition, without its time. */
export interface DefinitionCondition {
  readonly type:
    | 'Established'
    | 'KubernetesAPIApprovalPolicyConformant'
    | 'NamesAccepted'
    | 'NonStructuralSchema'
    | 'StorageMigrating'
    | 'Terminating';
  readonly status: 'False' | 'True';
  readonly reason: string;
  readonly message: string;
}

/**
 * The CRD with the status it should have, given the names of the other CRDs in its group. `now` is
 * the time of conditions that change. Returns its argument if the status is already right.
 */
export function withNamesJudged(
  definition: KubernetesObject,
  taken: readonly ResourceNames[],
  now: string,
  { hasInvalidCaBundle = false } = {},
): KubernetesObject {
  const { names, conflict } = judgeNames(definition, taken);
  const accepted = conflict ?? noConflict;
  const judged = withCondition(withNames(definition, names), accepted, now);
  const isEstablished = conditionOf(definition, 'Established')?.['status'] === 'True';
  if (isEstablished) return judged;
  if (conflict !== undefined) return withCondition(judged, notEstablished, now);
  return withCondition(judged, hasInvalidCaBundle ? invalidCaBundle : established, now);
}

/** The CRD with a condition set. The condition's time changes only with its status. */
export function withCondition(
  definition: KubernetesObject,
  condition: DefinitionCondition,
  now: string,
): KubernetesObject {
  const known = conditionOf(definition, condition.type);
  const isSame =
    known?.['status'] === condition.status &&
    known['reason'] === condition.reason &&
    known['message'] === condition.message;
  if (isSame) return definition;
  const isTimeKept = known?.['status'] === condition.status;
  const lastTransitionTime: Json = isTimeKept ? (known['lastTransitionTime'] ?? now) : now;
  const status = objectAt(definition, 'status');
  const conditions = objectsAt(status, 'conditions');
  const changed: JsonObject = { lastTransitionTime, ...condition };
  const all =
    known === undefined
      ? [...conditions, changed]
      : conditions.map((each) => (each === known ? changed : each));
  return { ...definition, status: { ...status, conditions: all } };
}

const noConflict: DefinitionCondition = {
  type: 'NamesAccepted',
  status: 'True',
  reason: 'NoConflicts',
  message: 'no conflicts found',
};

const established: DefinitionCondition = {
  type: 'Established',
  status: 'True',
  reason: 'InitialNamesAccepted',
  message: 'the initial names have been accepted',
};

const notEstablished: DefinitionCondition = {
  type: 'Established',
  status: 'False',
  reason: 'NotAccepted',
  message: 'not all names are accepted',
};

const invalidCaBundle: DefinitionCondition = {
  type: 'Established',
  status: 'False',
  reason: 'InvalidCABundle',
  message: 'The conversion webhook CABundle is invalid',
};

/** Returns its argument if it already has these names, which avoids a needless write. */
function withNames(definition: KubernetesObject, names: JsonObject): KubernetesObject {
  const status = objectAt(definition, 'status');
  if (sameJson(objectAt(status, 'acceptedNames'), names)) return definition;
  return { ...definition, status: { ...status, acceptedNames: names } };
}

/** The names to accept. As in Kubernetes, only the last conflict is reported. */
function judgeNames(
  definition: KubernetesObject,
  taken: readonly ResourceNames[],
): { readonly names: JsonObject; readonly conflict: DefinitionCondition | undefined } {
  const asked = readNames(objectAt(definition, 'spec', 'names'));
  const had = readNames(objectAt(definition, 'status', 'acceptedNames'));
  const resources = new Set(
    taken.flatMap(({ plural, singular, shortNames }) => [plural, singular, ...shortNames]),
  );
  const kinds = new Set(taken.flatMap(({ kind, listKind }) => [kind, listKind]));
  let conflict: DefinitionCondition | undefined;
  const refuse = (reason: string, names: readonly string[]): void => {
    const texts = names.map((name) => `${JSON.stringify(name)} is already in use`);
    const message = texts.length === 1 ? texts.join('') : `[${texts.join(', ')}]`;
    conflict = { type: 'NamesAccepted', status: 'False', reason, message };
  };
  const judge = (
    field: 'kind' | 'listKind' | 'plural' | 'singular',
    used: ReadonlySet<string>,
    reason: string,
  ): string => {
    const name = asked[field];
    if (name === had[field] || !used.has(name)) return name;
    refuse(reason, [name]);
    return had[field];
  };
  const plural = judge('plural', resources, 'PluralConflict');
  const singular = judge('singular', resources, 'SingularConflict');
  const held = new Set(had.shortNames);
  const short = asked.shortNames.filter((name) => !held.has(name) && resources.has(name));
  if (short.length > 0) refuse('ShortNamesConflict', short);
  const kind = judge('kind', kinds, 'KindConflict');
  const listKind = judge('listKind', kinds, 'ListKindConflict');
  const { categories } = asked;
  const shortNames = short.length > 0 ? had.shortNames : asked.shortNames;
  const names = {
    kind,
    plural,
    ...(listKind === '' ? {} : { listKind }),
    ...(singular === '' ? {} : { singular }),
    ...(shortNames.length === 0 ? {} : { shortNames }),
    ...(categories.length === 0 ? {} : { categories }),
  };
  return { names, conflict };
}
