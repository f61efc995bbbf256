/** String formats, with the messages of k8s apimachinery/util/validation. */
import { invalidField } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import {
  dns1035LabelProblems,
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelKeyProblems,
  mismatch,
  pathSegmentProblems,
} from '../../../machinery/name-validation';
import type { Json } from '../../../machinery/object';
import { all, between, number, present, text, type Check } from './check';

/** RFC 1123 label. */
export const dnsLabel = text(dnsLabelProblems);

/** RFC 1123 subdomain, as most names are. */
export const dnsSubdomain = text(dnsSubdomainProblems);

/** RFC 1035 label, which begins with a letter. */
export const dns1035Label = text(dns1035LabelProblems);

/** A qualified name, as in label keys: `[subdomain/]name`. */
export const qualifiedName = text(labelKeyProblems);

/** A name that is safe as a URL path segment. */
export const pathSegment = text((value) => pathSegmentProblems(value));

/** A port number, from 1 to 65535. */
export const portNumber = between(1, 65_535);

/** A Unix user or group ID. */
export const unixId = between(0, 2_147_483_647);

/** File modes are given in octal and stored as numbers. */
export const fileMode = number(
  (mode) => mode >= 0 && mode <= 0o777,
  'must be a number between 0 and 0777 (octal), both inclusive',
);

/** The name of a port: IANA's rule. */
export const portName = text((value) => [
  ...(value.length > 15 ? ['must be no more than 15 characters'] : []),
  ...(/^[-a-z0-9]+$/.test(value)
    ? []
    : ['must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)']),
  ...(/[a-z]/.test(value) ? [] : ['must contain at least one letter (a-z)']),
  ...(value.includes('--') ? ['must not contain consecutive hyphens'] : []),
  ...(/^-|-$/.test(value) ? ['must not begin or end with a hyphen'] : []),
]);

/** A port by number or name; zero is neither. */
export const portNumberOrName: Check = (value, at) =>
  typeof value === 'string' ? portName(value, at) : portNumber(value ?? 0, at);

/** A key of a ConfigMap or Secret becomes a file's name. */
export function configKeyProblems(key: string): readonly string[] {
  const pattern = '[-._a-zA-Z0-9]+';
  const rule = "a valid config key must consist of alphanumeric characters, '-', '_' or '.'";
  const examples = ['key.name', 'KEY_NAME', 'key-name'];
  return [
    ...(key.length > 253 ? ['must be no more than 253 characters'] : []),
    ...mismatch(key, new RegExp(`^${pattern}$`), rule, pattern, ...examples),
    ...directoryProblems(key),
  ];
}

function directoryProblems(name: string): readonly string[] {
  if (name === '.' || name === '..') return [`must not be '${name}'`];
  return name.startsWith('..') ? ["must not start with '..'"] : [];
}

/** The name of an environment variable: any printable ASCII but `=`. */
export const environmentName = text((value) =>
  /^[\x20-\x3c\x3e-\x7e]*$/.test(value)
    ? []
    : [
        'a valid environment variable name must consist only of printable ASCII characters other ' +
          "than '='",
      ],
);

/** The name of an HTTP header. */
export const headerName = text((value) => {
  const pattern = '[-A-Za-z0-9]+';
  const rule = "a valid HTTP header must consist of alphanumeric characters or '-'";
  return mismatch(value, new RegExp(`^${pattern}$`), rule, pattern, 'X-Header-Name');
});

/** A subdomain with a leading wildcard, such as `*.example.com`. */
export const wildcardSubdomain = text((value) => {
  const label = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
  const pattern = `\\*\\.${label}(\\.${label})*`;
  const rule =
    "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which " +
    "must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric " +
    'character';
  return mismatch(value, new RegExp(`^${pattern}$`), rule, pattern, '*.example.com');
});

/** A domain that resolvers append; underscores and a dot at the end are fine. */
export const searchDomain = text((value) => {
  const label = '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?';
  const pattern = `${label}(\\.${label})*`;
  const rule =
    'a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ' +
    "'_', '-' or '.', and must start and end with an alphanumeric character";
  const domain = value.replace(/\.$/, '');
  if (value === '.') return [];
  return [
    ...(domain.length > 253 ? ['must be no more than 253 characters'] : []),
    ...mismatch(domain, new RegExp(`^${pattern}$`), rule, pattern, 'example.com'),
  ];
});

const noBacksteps = text((value) =>
  value.split('/').includes('..') ? ["must not contain '..'"] : [],
);

/** A path without `..` segments. */
export const pathWithoutBacksteps = noBacksteps;

/** A relative path without `..` segments. */
export const descendingPath = all(
  text((value) => (value.startsWith('/') ? ['must be a relative path'] : [])),
  noBacksteps,
);

/** A relative path in a volume, where names that begin with two dots are reserved. */
export const pathInVolume = all(
  descendingPath,
  text((value) =>
    value.startsWith('..') && !value.startsWith('../') ? ["must not start with '..'"] : [],
  ),
);

/** A path prefixed with a domain, such as `acme.io/foo`. */
export const domainPrefixedPath: Check = present((value, at) => {
  const whole = textAt(value);
  const slash = whole.indexOf('/');
  const host = whole.slice(0, slash);
  const path = whole.slice(slash + 1);
  if (slash < 1 || path === '') {
    return [invalidField(at, whole, 'must be a domain-prefixed path (such as "acme.io/foo")')];
  }
  const pattern = "[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+";
  const problems = mismatch(path, new RegExp(`^${pattern}$`), 'Invalid path', pattern);
  return [...dnsSubdomain(host, at), ...problems.map((problem) => invalidField(at, path, problem))];
});

/** A whole number that is not negative, or a percentage. */
export const countOrPercent: Check = (value, at) => {
  if (typeof value !== 'string') {
    return number((found) => found >= 0, 'must be greater than or equal to 0')(value, at);
  }
  const pattern = '[0-9]+%';
  const rule = "a valid percent string must be a numeric string followed by an ending '%'";
  const problems = mismatch(value, new RegExp(`^${pattern}$`), rule, pattern, '1%', '93%');
  return problems.map((problem) => invalidField(at, value, problem));
};

/** A percentage of at most 100, or any number. */
export const atMostAllPercent: Check = (value, at) =>
  percentOf(value) > 100 ? [invalidField(at, value, 'must not be greater than 100%')] : [];

function percentOf(value: Json | undefined): number {
  return typeof value === 'string' && /^[0-9]+%$/.test(value) ? parseInt(value, 10) : 0;
}

/** Whether a count or percentage is zero. */
export function isZeroCount(value: Json | undefined): boolean {
  return typeof value === 'string'
    ? percentOf(value) === 0 && !/^[+-]?0*[1-9]\d*$/.test(value)
    : (value ?? 0) === 0;
}

/** The owner of a file in a volume. */
export const fileOwner = between(0, 2 ** 31 - 1);
