/** Reads the spec of a Certificate, with cert-manager's defaults. */
import * as ipaddr from 'ipaddr.js';
import { isIpv4, isIpv6 } from '../../apiserver/machinery/addresses';
import { isTrueAt, numberAt, textAt, textsAt, valueAt } from '../../apiserver/machinery/fields';
import { dnsSubdomainProblems } from '../../apiserver/machinery/name-validation';
import type { Json, KubernetesObject } from '../../apiserver/machinery/object';
import { quoted } from '../../apiserver/machinery/status';
import { parseDurationNanos } from '../../base/encoding/go-duration';
import type { CertificateSpec, KeySpec, Validity } from '../../base/ports/certificate-issuer';
import { PURPOSES, SUBJECT_TYPES } from './certificate-terms';

/** Unsupported fields. A certificate that ignored them would not be the one that was asked for. */
const UNSUPPORTED = [
  'additionalOutputFormats',
  'keystores',
  'literalSubject',
  'nameConstraints',
  'otherNames',
];

/** The allowed key sizes by algorithm, the default first. */
const KEY_SIZES = { RSA: [2048, 3072, 4096, 8192], ECDSA: [256, 384, 521], Ed25519: [0] };
const HOUR_NANOS = 3_600_000_000_000;
const COMMON_NAME_BYTES_MAX = 64;

/** What to issue, or a message that says what is wrong with the spec. */
export function certificateSpecOf(
  { spec }: KubernetesObject,
  defaultCommonName = '',
): Omit<CertificateSpec, 'nowMs'> | string {
  const unsupported = UNSUPPORTED.find((field) => isSet(valueAt(spec, field)));
  if (unsupported !== undefined) {
    return `keelson's stand-in for cert-manager does not support spec.${unsupported}`;
  }
  const [secretProblem] = dnsSubdomainProblems(textAt(spec, 'secretName'));
  if (secretProblem !== undefined) return `spec.secretName: ${secretProblem}`;
  const names = {
    dnsNames: textsAt(spec, 'dnsNames'),
    ipAddresses: textsAt(spec, 'ipAddresses'),
    uris: textsAt(spec, 'uris'),
    emailAddresses: textsAt(spec, 'emailAddresses'),
  };
  const commonName = textAt(spec, 'commonName');
  if (commonName === '' && Object.values(names).flat().length === 0) {
    return 'spec needs one of commonName, dnsNames, ipAddresses, uris and emailAddresses';
  }
  const badAddress = names.ipAddresses.find((ip) => !isIpv4(ip) && !isIpv6(ip));
  if (badAddress !== undefined) return `spec.ipAddresses: ${quoted(badAddress)} is no IP address`;
  // Go would refuse to parse the certificate.
  const foreign = Object.values(names)
    .flat()
    .find((name) => /\P{ASCII}/u.test(name));
  if (foreign !== undefined) return `spec: the name ${quoted(foreign)} must be ASCII`;
  if (Buffer.byteLength(commonName) > COMMON_NAME_BYTES_MAX) {
    return `spec.commonName must have at most ${COMMON_NAME_BYTES_MAX} bytes`;
  }
  const hours = hoursOf(textAt(spec, 'duration') || '2160h');
  if (hours < 1) return 'spec.duration must be a duration of at least 1h';
  const renewalHours = hoursOf(textAt(spec, 'renewBefore') || '5m');
  if (renewalHours < hoursOf('5m') || renewalHours >= hours) {
    return 'spec.renewBefore must be a duration of at least 5m, and less than spec.duration';
  }
  const key = keySpecOf(valueAt(spec, 'privateKey'));
  if (typeof key === 'string') return key;
  return {
    ...names,
    // The ASN.1 library misreads an IPv6 address that ends in dotted decimals.
    ipAddresses: names.ipAddresses.map((ip) => ipaddr.process(ip).toString()),
    subject: subjectOf(valueAt(spec, 'subject'), commonName || defaultCommonName),
    purposes: [...new Set(textsAt(spec, 'usages').flatMap((usage) => PURPOSES[usage] ?? []))],
    isCa: isTrueAt(spec, 'isCA'),
    key,
    validDays: hours / 24,
  };
}

/** When cert-manager would issue it again: by default after two thirds of its life. */
export function renewalMsOf(
  { spec }: KubernetesObject,
  { notBeforeMs, notAfterMs }: Validity,
): number {
  const givenMs = Number(parseDurationNanos(textAt(spec, 'renewBefore')) ?? 0) / 1e6;
  const percent = numberAt(spec, 'renewBeforePercentage') ?? 100 / 3;
  return notAfterMs - Math.round(givenMs || ((notAfterMs - notBeforeMs) * percent) / 100);
}

/** Whether a field asks for anything. Templates leave empty values, and `create: false`, behind. */
function isSet(value: Json | undefined): boolean {
  if (typeof value !== 'object' || value === null) return Boolean(value);
  return valueAt(value, 'create') !== false && Object.values(value).some(isSet);
}

/** Zero if the text is no duration. */
function hoursOf(text: string): number {
  return Number(parseDurationNanos(text) ?? 0) / HOUR_NANOS;
}

function subjectOf(subject: Json | undefined, commonName: string): CertificateSpec['subject'] {
  return Object.entries(SUBJECT_TYPES).flatMap(([field, type]) => {
    const texts =
      field === 'commonName' ? [commonName] : [textAt(subject, field), ...textsAt(subject, field)];
    return texts.filter((text) => text !== '').map((text) => ({ type, text }));
  });
}

function keySpecOf(privateKey: Json | undefined): KeySpec | string {
  const algorithm = (textAt(privateKey, 'algorithm') || 'RSA') as KeySpec['algorithm'];
  const sizes = KEY_SIZES[algorithm];
  const given = algorithm === 'Ed25519' ? 0 : (numberAt(privateKey, 'size') ?? 0);
  const size = sizes.find((each) => given === 0 || each === given);
  if (size === undefined) return `spec.privateKey.size must be one of ${sizes.join(', ')}`;
  return { algorithm, size, isPkcs8: textAt(privateKey, 'encoding') === 'PKCS8' };
}
