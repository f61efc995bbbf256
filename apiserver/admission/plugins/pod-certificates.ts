/** Checks the signature of a PodCertificateRequest, and its signer's response. */
import { validityOf, type Validity } from '../../../base/tls';
import { pemBlocks, requestedKey } from '../../auth';
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
  type FieldError,
} from '../../machinery/field-error';
import { numberAt, objectsAt, textAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import { invalid } from '../../machinery/status';
import { parseTime } from '../../machinery/time';
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import type { CertificateReader } from './certificate-content';
import { mayUseSigner } from './certificate-signers';

const MINUTE_MS = 60_000;
const CHAIN_BYTES_MAX = 100 * 1024;
const CHAIN = 'status.certificateChain';
const TIMES = ['notBefore', 'notAfter', 'beginRefreshAt'] as const;

type Parts = AdmissionParts & { readonly certificates: CertificateReader };

/** Validates what the kind's own validation cannot. */
export function podCertificates(parts: Parts): AdmissionPlugin {
  return {
    name: 'PodCertificates',
    resources: ['podcertificaterequests.certificates.k8s.io'],
    async validate(write) {
      const causes = (await errorsOf(parts, write)).map((error) => ({ ...error }));
      if (causes.length > 0) throw invalid(write.kind, write.name, causes);
    },
  };
}

async function errorsOf(
  { certificates, authorizer, clock }: Parts,
  { object, oldObject, user }: AdmissionAttributes,
): Promise<readonly FieldError[]> {
  if (object === undefined) return [];
  if (oldObject === undefined) {
    const stub = textAt(object, 'spec', 'stubPKCS10Request');
    const pem = `-----BEGIN CERTIFICATE REQUEST-----\n${stub}\n-----END CERTIFICATE REQUEST-----\n`;
    const isSigned = (await certificates.requestedOrganizations(pem)) !== undefined;
    return isSigned ? [] : [invalidField('spec.stubPKCS10Request', '', 'invalid signature')];
  }
  if (sameJson(object['status'], oldObject['status'])) return [];
  const isIssued = objectsAt(object, 'status', 'conditions').some(({ type }) => type === 'Issued');
  const errors = isIssued ? chainErrors(object, clock.wallMs()) : [];
  const signer = textAt(oldObject, 'spec', 'signerName');
  if (errors.length > 0 || (await mayUseSigner(authorizer, user, { verb: 'sign', signer })))
    return errors;
  const detail = `User "${user.name}" is not permitted to "sign" for signer "${signer}"`;
  return [forbiddenField('spec.signerName', detail)];
}

function chainErrors(request: KubernetesObject, nowMs: number): readonly FieldError[] {
  const pem = textAt(request, 'status', 'certificateChain');
  if (pem.length > CHAIN_BYTES_MAX) return [tooLongField(CHAIN, CHAIN_BYTES_MAX)];
  const [leaf, ...others] = pemBlocks(pem).map(({ certificate }) => certificate);
  if (leaf === undefined || others.includes(undefined))
    return [invalidField(CHAIN, pem, 'must consist of one or more valid CERTIFICATE PEM blocks')];
  const key = requestedKey(Buffer.from(textAt(request, 'spec', 'stubPKCS10Request'), 'base64'));
  if (key === undefined || !leaf.raw.includes(key.export({ format: 'der', type: 'spki' })))
    return [
      invalidField(CHAIN, pem, 'leaf certificate was not issued to the requested public key'),
    ];
  const hosts = (leaf.subjectAltName ?? '').split(', ').filter((name) => name.startsWith('DNS:'));
  const errors = [
    ...hosts
      .filter((name) => /[:.](\.|$)/.test(name))
      .map((name) => invalidField(CHAIN, name, "leaf certificate's DNSName has an empty label")),
    ...TIMES.filter((name) => textAt(request, 'status', name) === '').map((name) =>
      requiredField(`status.${name}`, 'must be present and consistent with the issued certificate'),
    ),
  ];
  return errors.length > 0 ? errors : timeErrors(request, validityOf(leaf), nowMs).slice(0, 1);
}

function timeErrors(
  { spec, status }: KubernetesObject,
  leaf: Validity,
  nowMs: number,
): readonly FieldError[] {
  const [start = 0, end = 0, refresh = 0] = TIMES.map((name) => parseTime(textAt(status, name)));
  const longestMs = (numberAt(spec, 'maxExpirationSeconds') ?? 0) * 1000;
  const rules = [
    ['notBefore', start === leaf.notBeforeMs, "must be the leaf certificate's"],
    ['notBefore', Math.abs(start - nowMs) < 5 * MINUTE_MS, 'must be within 5 minutes of now'],
    ['notAfter', end === leaf.notAfterMs, "must be the leaf certificate's"],
    ['certificateChain', end - start >= 60 * MINUTE_MS, 'lifetime must be >= 1 hour'],
    ['certificateChain', end - start <= longestMs, 'lifetime must be <= spec.maxExpirationSeconds'],
    ['beginRefreshAt', refresh - start >= 10 * MINUTE_MS, 'must be >= notBefore + 10 minutes'],
    ['beginRefreshAt', end - refresh >= 10 * MINUTE_MS, 'must be <= notAfter - 10 minutes'],
  ] as const;
  return rules.flatMap(([name, holds, detail]) =>
    holds ? [] : invalidField(`status.${name}`, textAt(status, name), detail),
  );
}
