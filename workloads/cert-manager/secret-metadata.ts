/** The labels and annotations that cert-manager gives a Certificate's Secret. Pure. */
import { objectAt, textAt } from '../../apiserver/machinery/fields';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { hexDigest } from '../../base/digest';
import type { CertificateSpec } from '../../base/ports/certificate-issuer';
import { SUBJECT_TYPES } from './certificate-terms';
import { issuerRefOf } from './issuers';

export const CERTIFICATE_NAME = 'cert-manager.io/certificate-name';
/** A hash of the spec that a Secret was issued for. */
export const ISSUED_FOR = 'keelson.dev/issued-for';

/** The annotations that are left out when they are empty. */
const OPTIONAL = /^cert-manager\.io\/(subject-|email-sans)/;

export type SecretMetadata = Readonly<
  Record<'namespace' | 'name', string> & Record<'labels' | 'annotations', Record<string, string>>
>;

type Certified = Omit<CertificateSpec, 'nowMs'>;

/** The hash covers only what is certified, since a new key would break a running server's trust. */
export function secretMetadata(
  { metadata: { namespace = '', name = '' }, spec }: KubernetesObject,
  certified: Certified,
): SecretMetadata {
  const template = (field: string): Record<string, string> =>
    objectAt(spec, 'secretTemplate', field) as Record<string, string>;
  const hash = hexDigest('sha256', JSON.stringify([certified, issuerRefOf(spec)])).slice(0, 16);
  return {
    namespace,
    name: textAt(spec, 'secretName'),
    labels: { ...template('labels'), 'controller.cert-manager.io/fao': 'true' },
    annotations: {
      ...template('annotations'),
      ...describe(certified),
      'cert-manager.io/issuer-name': textAt(spec, 'issuerRef', 'name'),
      'cert-manager.io/issuer-kind': textAt(spec, 'issuerRef', 'kind'),
      'cert-manager.io/issuer-group': textAt(spec, 'issuerRef', 'group'),
      [CERTIFICATE_NAME]: name,
      [ISSUED_FOR]: hash,
    },
  };
}

/** Whether the Secret has at least the wanted labels and annotations. */
export function hasMetadata({ metadata }: KubernetesObject, wanted: SecretMetadata): boolean {
  return (['labels', 'annotations'] as const).every((field) =>
    Object.entries(wanted[field]).every(([key, value]) => metadata[field]?.[key] === value),
  );
}

/** A merge patch, which also removes what described only the previous certificate. */
export function metadataPatch({ metadata }: KubernetesObject, wanted: SecretMetadata): JsonObject {
  const optional = Object.keys(metadata.annotations ?? {}).filter((key) => OPTIONAL.test(key));
  const removed = Object.fromEntries(optional.map((key) => [key, null]));
  return { ...wanted, annotations: { ...removed, ...wanted.annotations } };
}

function describe(certified: Certified): Record<string, string> {
  const texts: Record<string, string> = {
    'alt-names': csvOf(certified.dnsNames),
    'ip-sans': csvOf(certified.ipAddresses),
    'uri-sans': csvOf(certified.uris),
    'email-sans': csvOf(certified.emailAddresses),
  };
  for (const [field, type] of Object.entries(SUBJECT_TYPES)) {
    const values = certified.subject.filter((each) => each.type === type).map(({ text }) => text);
    const key = field === 'commonName' ? 'common-name' : `subject-${field.toLowerCase()}`;
    texts[key] = field.endsWith('s') ? csvOf(values) : values.join();
  }
  const all = Object.entries(texts).map(([key, text]) => [`cert-manager.io/${key}`, text] as const);
  return Object.fromEntries(all.filter(([key, text]) => text !== '' || !OPTIONAL.test(key)));
}

function csvOf(values: readonly string[]): string {
  return values
    .map((each) => (/^\s|[",\r\n]/.test(each) ? `"${each.replaceAll('"', '""')}"` : each))
    .join();
}
