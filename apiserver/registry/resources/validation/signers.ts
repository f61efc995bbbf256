/** Signers of certificates, and what is named after them or sent to them (k8s: core/validation). */
import { invalidField } from '../../../machinery/field-error';
import { objectAt, textAt } from '../../../machinery/fields';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  nameProblems,
} from '../../../machinery/name-validation';
import {
  all,
  between,
  fields,
  maxBytes,
  object,
  required,
  text,
  textThat,
  untilError,
  type Check,
} from './check';
import { qualifiedName } from './formats';

const HOUR_SECONDS = 3600;
const DAY_SECONDS = 24 * HOUR_SECONDS;

/** A domain and a path. */
export const signerName: Check = (value, at) => {
  const [domain = '', path, ...surplus] = textAt(value).split('/');
  if (path === undefined || surplus.length > 0) {
    const form = "a fully qualified domain and path of the form 'example.com/signer-name'";
    return [invalidField(at, value, `must be ${form}`)];
  }
  return [
    ...signerDomain(domain, at),
    ...labels(dnsSubdomainProblems)(path, at),
    ...maxBytes(571)(value, at),
  ];
};

/** Reports the first invalid label of a dotted name. */
function labels(problemsOf: (label: string) => readonly string[]): Check {
  return text((name) => {
    const label = name.split('.').find((part) => problemsOf(part).length > 0);
    return label === undefined
      ? []
      : problemsOf(label).map((problem) => `validating label "${label}": ${problem}`);
  });
}

const signerDomain = all(
  maxBytes(253),
  labels(dnsLabelProblems),
  textThat(
    (domain) => domain.includes('.'),
    'should be a domain with at least two segments separated by dots',
  ),
);

/** The name of a ClusterTrustBundle begins with its signer, if it has one. */
export function bundleNameProblems(
  signer: string,
  name: string,
  isPrefix = false,
): readonly string[] {
  const prefix = signer === '' ? '' : `${signer.replaceAll('/', ':')}:`;
  if (signer === '' && name.includes(':'))
    return ['ClusterTrustBundle without signer name must not have ":" in its name'];
  return name.startsWith(prefix)
    ? nameProblems('dnsSubdomain', name.slice(prefix.length), isPrefix)
    : [`ClusterTrustBundle for signerName ${signer} must be named with prefix ${prefix}`];
}

const prefixedKey = required(
  untilError(
    qualifiedName,
    textThat((key) => key.includes('/'), 'must be a domain-prefixed key (such as "acme.io/foo")'),
  ),
);

/** What a Pod tells the signer of its certificate. */
export const signerAnnotations: Check = (value, at) => {
  const keys = Object.keys(objectAt(value));
  return [
    ...keys.flatMap((key) => prefixedKey(key.toLowerCase(), at)),
    ...maxBytes(256 * 1024)(keys.map((key) => key + textAt(value, key)).join(''), at),
  ];
};

/** The `maxExpirationSeconds` beside a `signerName`. Kubernetes' own signers allow less. */
export const certificateLifetime = object((owner, at) => {
  const days = /^([^/]*\.)?kubernetes\.io(\/|$)/.test(textAt(owner, 'signerName')) ? 1 : 91;
  return fields({ maxExpirationSeconds: between(HOUR_SECONDS, days * DAY_SECONDS) })(owner, at);
});
