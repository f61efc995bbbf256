/**
 * The subresources of a CertificateSigningRequest (K46). The approver writes `/approval` and the
 * signer `/status`, and neither can change the other's part. A decision is final. k8s:
 * registry/certificates/strategy.go, certificates/validation.
 */
import type { FeatureGates } from '../../../features';
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../machinery/field-error';
import { listAt, objectAt, objectsAt, textAt } from '../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import type { ObjectPart, Strategy } from '../../strategy';
import type { FieldErrors } from '../validation/check';

const decisions = ['Approved', 'Denied'];
const lasting = [...decisions, 'Failed'];

const conditionsOf = (request: KubernetesObject): readonly JsonObject[] =>
  objectsAt(request, 'status', 'conditions');

const ofType = (request: KubernetesObject, type: string): readonly JsonObject[] =>
  conditionsOf(request).filter((condition) => textAt(condition, 'type') === type);

/** `/approval` writes only the conditions. */
export const approval = (gates: FeatureGates): ObjectPart => ({
  isOfStatus: true,
  prepare: (request, old, { now }) => {
    const conditions = timed(request, old, now);
    return withStatus(request, old, { ...objectAt(old, 'status'), conditions });
  },
  errors: (request, old) => [...conditionErrors(request, gates), ...removalErrors(request, old)],
});

/** `/status` writes the certificate, or the reason why signing failed. */
export const signing = (
  gates: FeatureGates,
): Pick<Strategy, 'prepareForStatusUpdate' | 'validateStatusUpdate'> => ({
  prepareForStatusUpdate: (request, old, { now }) => {
    const decided = new Map(decisions.map((type) => [type, ofType(old, type)[0]]));
    const conditions = timed(request, old, now).map(
      (condition) => decided.get(textAt(condition, 'type')) ?? condition,
    );
    return withStatus(request, old, { ...objectAt(request, 'status'), conditions });
  },
  validateStatusUpdate: (request, old) => [
    ...conditionErrors(request, gates),
    ...removalErrors(request, old),
    ...decisions
      .filter((type) => ofType(request, type).length > ofType(old, type).length)
      .map((type) => refusedCondition('add', type)),
    ...certificateErrors(textAt(request, 'status', 'certificate'), old),
  ],
});

function withStatus(
  { metadata }: KubernetesObject,
  old: KubernetesObject,
  { conditions, ...status }: JsonObject,
): KubernetesObject {
  const isUndecided = listAt(conditions).length === 0;
  return { ...old, metadata, status: isUndecided ? status : { ...status, conditions } };
}

/** The conditions, with omitted timestamps filled in. */
function timed(
  request: KubernetesObject,
  old: KubernetesObject,
  now: string,
): readonly JsonObject[] {
  const stateOf = (condition: JsonObject): string =>
    `${textAt(condition, 'type')}=${textAt(condition, 'status')}`;
  const before = new Map(conditionsOf(old).map((condition) => [stateOf(condition), condition]));
  return conditionsOf(request).map((condition) => {
    const since = textAt(before.get(stateOf(condition)), 'lastTransitionTime') || now;
    return {
      ...condition,
      lastUpdateTime: textAt(condition, 'lastUpdateTime') || now,
      lastTransitionTime: textAt(condition, 'lastTransitionTime') || since,
    };
  });
}

function conditionErrors(request: KubernetesObject, gates: FeatureGates): FieldErrors {
  const types = new Set<string>();
  return conditionsOf(request).flatMap((condition, i) => {
    const at = `status.conditions[${String(i)}]`;
    const type = textAt(condition, 'type');
    const status = textAt(condition, 'status');
    const allowed = lasting.includes(type) ? ['True'] : ['False', 'True', 'Unknown'];
    const isRepeated = types.has(type);
    types.add(type);
    const isContradiction = decisions.includes(type) && decisions.every((each) => types.has(each));
    const contradictionAt = gates.isEnabled('CorrectedStatusCauses')
      ? 'status.conditions'
      : `${at}.type`;
    const detail = 'Approved and Denied conditions are mutually exclusive';
    return [
      ...(type === '' ? [requiredField(`${at}.type`, '')] : []),
      ...(status === '' ? [requiredField(`${at}.status`, '')] : []),
      ...(status === '' || allowed.includes(status)
        ? []
        : [unsupportedField(`${at}.status`, status, allowed)]),
      ...(isContradiction ? [invalidField(contradictionAt, type, detail)] : []),
      ...(isRepeated ? [duplicateField(`${at}.type`, type)] : []),
    ];
  });
}

function removalErrors(request: KubernetesObject, old: KubernetesObject): FieldErrors {
  return lasting
    .filter((type) => ofType(request, type).length < ofType(old, type).length)
    .map((type) => refusedCondition('remove', type));
}

function refusedCondition(what: 'add' | 'remove', type: string): FieldErrors[number] {
  const detail = `updates may not ${what} a condition of type ${JSON.stringify(type)}`;
  return forbiddenField('status.conditions', detail);
}

function certificateErrors(certificate: string, old: KubernetesObject): FieldErrors {
  const before = textAt(old, 'status', 'certificate');
  if (certificate === before) return [];
  const at = 'status.certificate';
  if (before !== '') {
    return [forbiddenField(at, 'updates may not modify existing certificate content')];
  }
  const pem = Buffer.from(certificate, 'base64').toString('latin1');
  const blocks = [...pem.matchAll(/-----BEGIN ([^-]+)-----/g)].map(([, type = '']) => type);
  const other = blocks.find((type) => type !== 'CERTIFICATE');
  const refuse = (why: string): FieldErrors => [invalidField(at, '<certificate data>', why)];
  if (blocks.length === 0) return refuse('must contain at least one CERTIFICATE PEM block');
  if (other === undefined) return [];
  return refuse(`only CERTIFICATE PEM blocks are allowed, found ${JSON.stringify(other)}`);
}
