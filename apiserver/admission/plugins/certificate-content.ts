/**
 * Checks that certificate requests and issued certificates are well-formed, and that no request for
 * a client certificate names the group `system:masters` (K74). k8s: certificates/validation, and
 * the plugin CertificateSubjectRestriction.
 */
import type { FieldName } from '../../machinery/field-names';
import { textAt } from '../../machinery/fields';
import { invalidField } from '../../machinery/field-error';
import type { KubernetesObject } from '../../machinery/object';
import { invalid } from '../../machinery/status';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { refusal } from './refusal';

/** Parses certificates and certificate requests; implemented in `base/node`. */
export interface CertificateReader {
  /** The organizations in the subject of a PEM request; undefined if it is malformed. */
  requestedOrganizations(pem: string): Promise<readonly string[] | undefined>;
  isCertificate(pem: string): boolean;
}

const CLIENT_SIGNER = 'kubernetes.io/kube-apiserver-client';
const MASTERS = 'system:masters';
const BLOCK = /-----BEGIN CERTIFICATE-----[^]*?(-----END CERTIFICATE-----|$)/g;

/** Validates the PEM blocks of a CertificateSigningRequest. */
export function certificateContent(reader: CertificateReader): AdmissionPlugin {
  return {
    name: 'CertificateContent',
    resources: ['certificatesigningrequests.certificates.k8s.io'],
    async validate(attributes) {
      const { subresource, object, oldObject } = attributes;
      if (object === undefined) return;
      if (subresource === 'status') checkCertificates(reader, attributes, object);
      if (subresource !== '' || oldObject !== undefined) return;
      const organizations = await reader.requestedOrganizations(pemAt(object, 'spec', 'request'));
      if (organizations === undefined) {
        throw refused(attributes, 'spec.request', 'cannot be read as a signed PKCS #10 request');
      }
    },
  };
}

/** Rejects a request for an API server client certificate in the group `system:masters`. */
export function certificateSubjectRestriction(reader: CertificateReader): AdmissionPlugin {
  return {
    name: 'CertificateSubjectRestriction',
    resources: ['certificatesigningrequests.certificates.k8s.io'],
    async validate(attributes) {
      const { operation, object } = attributes;
      if (operation !== 'create' || textAt(object, 'spec', 'signerName') !== CLIENT_SIGNER) return;
      const organizations = await reader.requestedOrganizations(pemAt(object, 'spec', 'request'));
      if (organizations?.includes(MASTERS) !== true) return;
      const why = `use of ${CLIENT_SIGNER} signer with ${MASTERS} group is not allowed`;
      throw refusal(attributes, why);
    },
  };
}

function checkCertificates(
  reader: CertificateReader,
  attributes: AdmissionAttributes,
  object: KubernetesObject,
): void {
  const pem = pemAt(object, 'status', 'certificate');
  if (pem === pemAt(attributes.oldObject, 'status', 'certificate')) return;
  if ((pem.match(BLOCK) ?? []).every((block) => reader.isCertificate(block))) return;
  throw refused(attributes, 'status.certificate', 'x509: malformed certificate');
}

function refused({ kind, name }: AdmissionAttributes, field: string, why: string): Error {
  return invalid(kind, name, [{ ...invalidField(field, '<certificate data>', why) }]);
}

function pemAt(object: KubernetesObject | undefined, ...path: readonly FieldName[]): string {
  return Buffer.from(textAt(object, ...path), 'base64').toString('latin1');
}
