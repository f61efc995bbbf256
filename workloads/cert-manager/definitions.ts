/** cert-manager's kinds that the stand-in serves. What it does not read has no inner schema. */
import { kindOf, type Kind } from '../../apiserver/controllers';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { SUBJECT_TYPES, USAGES } from './certificate-terms';

const GROUP = 'cert-manager.io';

export const CERTIFICATES = kindOf(`${GROUP}/v1`, 'Certificate', 'certificates');
export const ISSUERS = kindOf(`${GROUP}/v1`, 'Issuer', 'issuers');
export const CLUSTER_ISSUERS = kindOf(`${GROUP}/v1`, 'ClusterIssuer', 'clusterissuers');

/** Holds the Secrets of ClusterIssuers. */
export const CLUSTER_NAMESPACE = 'cert-manager';

const TEXT = { type: 'string' };
const TEXTS = { type: 'array', items: TEXT };
const TEXT_MAP = { type: 'object', additionalProperties: TEXT };
const ANY = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

const ISSUER_SPEC = object({
  selfSigned: object({ crlDistributionPoints: TEXTS }),
  ca: object(
    {
      secretName: TEXT,
      crlDistributionPoints: TEXTS,
      ocspServers: TEXTS,
      issuingCertificateURLs: TEXTS,
    },
    ['secretName'],
  ),
  acme: ANY,
  vault: ANY,
  venafi: ANY,
});

const SUBJECT_LISTS = Object.keys(SUBJECT_TYPES).filter((field) => field.endsWith('s'));

const CERTIFICATE_SPEC = object(
  {
    secretName: TEXT,
    issuerRef: object({ name: TEXT, kind: TEXT, group: TEXT }, ['name']),
    commonName: TEXT,
    subject: object({
      ...Object.fromEntries(SUBJECT_LISTS.map((field) => [field, TEXTS])),
      serialNumber: TEXT,
    }),
    dnsNames: TEXTS,
    ipAddresses: TEXTS,
    uris: TEXTS,
    emailAddresses: TEXTS,
    usages: { type: 'array', items: { ...TEXT, enum: USAGES } },
    duration: TEXT,
    renewBefore: TEXT,
    isCA: { type: 'boolean' },
    privateKey: object({
      algorithm: { ...TEXT, enum: ['RSA', 'ECDSA', 'Ed25519'] },
      encoding: { ...TEXT, enum: ['PKCS1', 'PKCS8'] },
      rotationPolicy: { ...TEXT, enum: ['Never', 'Always'] },
      size: { type: 'integer' },
    }),
    secretTemplate: object({ labels: TEXT_MAP, annotations: TEXT_MAP }),
    renewBeforePercentage: { type: 'integer', minimum: 1, maximum: 99 },
    revisionHistoryLimit: { type: 'integer' },
    encodeUsagesInRequest: { type: 'boolean' },
    signatureAlgorithm: TEXT,
    literalSubject: TEXT,
    renewal: ANY,
    keystores: ANY,
    nameConstraints: ANY,
    otherNames: { type: 'array', items: ANY },
    additionalOutputFormats: { type: 'array', items: ANY },
  },
  ['secretName', 'issuerRef'],
);

/** The CRDs. */
export const DEFINITIONS: readonly KubernetesObject[] = [
  definitionOf(CERTIFICATES, CERTIFICATE_SPEC, ['cert', 'certs']),
  definitionOf(ISSUERS, ISSUER_SPEC, ['iss']),
  definitionOf(CLUSTER_ISSUERS, ISSUER_SPEC, ['ciss']),
];

function object(properties: JsonObject, required?: readonly string[]): JsonObject {
  return { type: 'object', properties, required };
}

function definitionOf(served: Kind, spec: JsonObject, shortNames: string[]): KubernetesObject {
  const { kind, resource: plural } = served;
  const ready = '.status.conditions[?(@.type=="Ready")]';
  const version = {
    name: 'v1',
    served: true,
    storage: true,
    subresources: { status: {} },
    schema: { openAPIV3Schema: { type: 'object', properties: { spec, status: ANY } } },
    additionalPrinterColumns: [
      { name: 'Ready', type: 'string', jsonPath: `${ready}.status` },
      { name: 'Status', type: 'string', jsonPath: `${ready}.message` },
      { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    ],
  };
  return {
    metadata: { name: `${plural}.${GROUP}` },
    spec: {
      group: GROUP,
      scope: served === CLUSTER_ISSUERS ? 'Cluster' : 'Namespaced',
      names: { kind, plural, shortNames, categories: ['cert-manager'] },
      versions: [version],
    },
  };
}
