/**
 * PodCertificateRequests (k8s: certificates/validation). The admission plugin `pod-certificates.ts`
 * checks signatures and issued certificates, which needs the clock and the authorizer.
 */
import { requestedKey } from '../../../auth';
import { invalidField, tooLongField } from '../../../machinery/field-error';
import { pathField } from '../../../machinery/field-selector';
import { listAt, objectAt, textAt, valueAt, withoutFields } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { KubernetesObject } from '../../../machinery/object';
import type { GatedKind } from '../builtin-kind';
import { absent, ensured } from '../defaults/fill';
import { column, labelsText, nameColumn } from '../printers/columns';
import { immutable, onCreate, type ChangeCheck } from '../validation/change';
import {
  all,
  alwaysOneOf,
  fields,
  maxBytes,
  object,
  required,
  textThat,
} from '../validation/check';
import { conditions } from '../validation/conditions';
import { dnsSubdomain } from '../validation/formats';
import { certificateLifetime, signerAnnotations, signerName } from '../validation/signers';

const STUB_BYTES_MAX = 10 * 1024;
const DECISIONS = ['Issued', 'Denied', 'Failed'];
const KEYS = ['ed25519', 'prime256v1', 'secp384r1', 'secp521r1', 'rsa3072', 'rsa4096'];

const stub = object((spec, at) => {
  const request = Buffer.from(textAt(spec, 'stubPKCS10Request'), 'base64');
  const field = `${at}.stubPKCS10Request`;
  if (request.length === 0) return [invalidField(at, '', 'stubPKCS10Request must be set')];
  if (request.length > STUB_BYTES_MAX) return [tooLongField(field, STUB_BYTES_MAX)];
  const key = requestedKey(request);
  if (key === undefined) return [invalidField(field, '', 'must be a valid PKCS#10 CSR')];
  const { namedCurve, modulusLength = '' } = key.asymmetricKeyDetails ?? {};
  const type = namedCurve ?? `${key.asymmetricKeyType ?? ''}${modulusLength}`;
  const detail = 'the key must be Ed25519, ECDSA P256, P384 or P521, or RSA of 3072 or 4096 bits';
  return KEYS.includes(type) ? [] : [invalidField(field, type, detail)];
});

const uid = all(
  textThat((found) => found !== '', 'must not be empty'),
  maxBytes(128),
);

const requester = fields({
  signerName: required(signerName),
  unverifiedUserAnnotations: signerAnnotations,
  podName: dnsSubdomain,
  podUID: uid,
  serviceAccountName: dnsSubdomain,
  serviceAccountUID: uid,
  nodeName: dnsSubdomain,
  nodeUID: uid,
});

function stateOf(request: KubernetesObject): string {
  return textAt(listAt(request, 'status', 'conditions')[0], 'type') || 'Pending';
}

/** A status changes once, with the signer's decision. */
function transitionProblem(request: KubernetesObject, old: KubernetesObject): string | undefined {
  if (sameJson(request['status'], old['status'])) return undefined;
  if (stateOf(old) !== 'Pending')
    return 'immutable after PodCertificateRequest is issued, denied, or failed';
  const rest = withoutFields(objectAt(request, 'status'), 'conditions');
  if (stateOf(request) === 'Issued' || sameJson(rest, {})) return undefined;
  return 'non-condition status fields must be empty unless the PodCertificateRequest is issued';
}

const statusErrors: ChangeCheck = (request, old) => {
  const found = listAt(request, 'status', 'conditions');
  const decisions = found.filter((each) => DECISIONS.includes(textAt(each, 'type')));
  const errors = found
    .flatMap((condition, i) => {
      const at = `status.conditions.[${i}]`;
      if (!decisions.includes(condition))
        return fields({ type: alwaysOneOf(...DECISIONS) })(condition, at);
      const detail = 'There may be at most one condition with type "Issued", "Denied", or "Failed"';
      const type = textThat(() => condition === decisions[0], detail);
      return fields({ type, status: alwaysOneOf('True') })(condition, at);
    })
    .concat(conditions(found, 'status.conditions'));
  const problem = errors.length === 0 ? transitionProblem(request, old) : undefined;
  return problem === undefined ? errors : [invalidField('status', stateOf(request), problem)];
};

/** Describes PodCertificateRequests. */
export const podCertificateRequestKind: GatedKind = (gates) => ({
  group: 'certificates.k8s.io',
  kind: 'PodCertificateRequest',
  allowUnconditionalUpdate: false,
  ...(gates.isEnabled('CertificateGenerations') && { generationFields: ['spec'] }),
  statusKeepsMetadata: true,
  unownedFields: {},
  defaults: ensured('spec', absent({ maxExpirationSeconds: 86_400 })),
  validate: onCreate(fields({ spec: all(requester, certificateLifetime, stub) })),
  validateUpdate: immutable('spec'),
  validateStatusUpdate: statusErrors,
  selectableFields: [
    pathField('spec.signerName'),
    pathField('spec.podName'),
    pathField('spec.nodeName'),
  ],
  printer: {
    columns: [
      nameColumn,
      ...['PodName', 'ServiceAccountName', 'NodeName', 'SignerName', 'State'].map((name) =>
        column(name),
      ),
      column('UnverifiedUserAnnotations'),
    ],
    cells: (request) => [
      request.metadata.name ?? '',
      ...['podName', 'serviceAccountName', 'nodeName', 'signerName'].map((name) =>
        textAt(request, 'spec', name),
      ),
      stateOf(request),
      labelsText(valueAt(request, 'spec', 'unverifiedUserAnnotations')),
    ],
  },
});
