/** The conditions on whether a CRD follows the rules for new ones. Neither affects serving. */
import { fieldErrorsText, invalidField } from '../../machinery/field-error';
import { isTrueAt, objectAt, objectsAt, textAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import { withCondition, type DefinitionCondition } from './names';
import { approvalOf, structuralErrors } from './validation';

/** `KubernetesAPIApprovalPolicyConformant` and `NonStructuralSchema`, if they apply. */
export function conformanceOf(crd: KubernetesObject): readonly DefinitionCondition[] {
  return [approvalCondition(crd), nonStructuralCondition(crd)].flatMap((each) => each ?? []);
}

/** The CRD with the result of {@link conformanceOf}. Returns its argument if nothing changes. */
export function withConformance(
  crd: KubernetesObject,
  conditions: readonly DefinitionCondition[],
  now: string,
): KubernetesObject {
  const updated = conditions.reduce((all, each) => withCondition(all, each, now), crd);
  if (conditions.some(({ type }) => type === 'NonStructuralSchema')) return updated;
  const all = objectsAt(updated, 'status', 'conditions');
  const kept = all.filter(({ type }) => type !== 'NonStructuralSchema');
  if (kept.length === all.length) return updated;
  return { ...updated, status: { ...objectAt(updated, 'status'), conditions: kept } };
}

function approvalCondition(crd: KubernetesObject): DefinitionCondition | undefined {
  const approval = approvalOf(textAt(crd, 'spec', 'group'), crd.metadata.annotations);
  if (approval === undefined) return undefined;
  const status = approval.reason === 'ApprovedAnnotation' ? 'True' : 'False';
  return { type: 'KubernetesAPIApprovalPolicyConformant', status, ...approval };
}

/** Only v1beta1 accepted a non-structural schema, and only with `preserveUnknownFields`. */
function nonStructuralCondition(crd: KubernetesObject): DefinitionCondition | undefined {
  if (!isTrueAt(crd, 'spec', 'preserveUnknownFields')) return undefined;
  const violations = objectsAt(crd, 'spec', 'versions').flatMap((version, i) => {
    const schema = objectAt(version, 'schema')['openAPIV3Schema'];
    const at = `spec.versions[${String(i)}].schema.openAPIV3Schema`;
    return isJsonObject(schema) ? structuralErrors(schema, at) : [];
  });
  const preserved = invalidField('spec.preserveUnknownFields', true, 'must be false');
  const message = fieldErrorsText([preserved, ...violations]);
  return { type: 'NonStructuralSchema', status: 'True', reason: 'Violations', message };
}
