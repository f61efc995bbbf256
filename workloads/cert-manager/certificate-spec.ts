/** Reads the spec of a Certificate, with cert-manager's defaults. */
import { isIpv4, isIpv6 } from '../../apiserver/machinery/addresses';
import { isTrueAt, numberAt, textAt, textsAt, valueAt } from '../../apiserver/machinery/fields';
import { dnsSubdomainProblems } from '../../apiserver/machinery/name-validation';
import type { Json, KubernetesObject } from '../../apiserver/machinery/object';
import { quoted } from '../../apiserver/machinery/status';
import { parseDurationNanos } from '../../base/encoding/go-duration';
import type { CertificateSpec, KeySpec } from '../../base/ports/certificate-issuer';

/** A certificate without these would not be the one that was asked for. */
const UNSUPPORTED = [
  'additionalOutputFormats',
  'keystores',
  'literalSubject',
  'nameConstraints',
  'otherNames',
];

/** The default comes first. */
const KEY_SIZES = { RSA: [2048, 3072, 4096, 8192], ECDSA: [256, 384, 521], Ed25519: [0] };
const HOUR_NANOS = 3_600_000_000_000;

/** What to issue, or a message that says what is wrong with the spec. */
export function certificateSpecOf({
  metadata,
  spec,
}: KubernetesObject): Omit<CertificateSpec, 'nowMs'> | string {
  const unsupported = UNSUPPORTED.find((field) => valueAt(spec, field) !== undefined);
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
  const hours = Number(parseDurationNanos(textAt(spec, 'duration') || '2160h') ?? 0) / HOUR_NANOS;
  if (hours < 1) return 'spec.duration must be a duration of at least 1h';
  const key = keySpecOf(valueAt(spec, 'privateKey'));
  if (typeof key === 'string') return key;
  const usages = textsAt(spec, 'usages');
  return {
    ...names,
    // OpenSSL cannot build a chain to an issuer with an empty name.
    commonName: commonName || (metadata.name ?? ''),
    organizations: textsAt(spec, 'subject', 'organizations'),
    usages: (['server', 'client'] as const).filter((each) => usages.includes(`${each} auth`)),
    isCa: isTrueAt(spec, 'isCA'),
    key,
    validDays: hours / 24,
  };
}

function keySpecOf(privateKey: Json | undefined): KeySpec | string {
  const algorithm = (textAt(privateKey, 'algorithm') || 'RSA') as KeySpec['algorithm'];
  const sizes = KEY_SIZES[algorithm];
  const given = algorithm === 'Ed25519' ? 0 : (numberAt(privateKey, 'size') ?? 0);
  const size = sizes.find((each) => given === 0 || each === given);
  if (size === undefined) return `spec.privateKey.size must be one of ${sizes.join(', ')}`;
  return { algorithm, size, isPkcs8: textAt(privateKey, 'encoding') === 'PKCS8' };
}
