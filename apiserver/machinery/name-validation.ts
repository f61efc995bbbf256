/** Validates names, with the messages of k8s apimachinery/util/validation and api/validation. */

/** The rule a resource's names follow. */
export type NameRule = 'dnsSubdomain' | 'dnsLabel' | 'dns1035Label' | 'pathSegment';

/** What is wrong with a name by its rule; empty if nothing. `isPrefix`: a generateName. */
export function nameProblems(rule: NameRule, name: string, isPrefix = false): readonly string[] {
  switch (rule) {
    case 'dnsSubdomain':
      return dnsSubdomainProblems(maskTrailingDash(name, isPrefix));
    case 'dnsLabel':
      return dnsLabelProblems(maskTrailingDash(name, isPrefix));
    case 'dns1035Label':
      return dns1035LabelProblems(maskTrailingDash(name, isPrefix));
    case 'pathSegment':
      return pathSegmentProblems(name, isPrefix);
  }
}

const dnsLabelPattern = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const dnsLabelText =
  'a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ' +
  "'-', and must start and end with an alphanumeric character";
const dnsSubdomainPattern = `${dnsLabelPattern}(\\.${dnsLabelPattern})*`;
const dnsSubdomainText =
  'a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ' +
  "'-' or '.', and must start and end with an alphanumeric character";
const dns1035Pattern = '[a-z]([-a-z0-9]*[a-z0-9])?';
const dns1035Text =
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an " +
  'alphabetic character, and end with an alphanumeric character';

const dnsLabelExpression = new RegExp(`^${dnsLabelPattern}$`);
const dnsSubdomainExpression = new RegExp(`^${dnsSubdomainPattern}$`);
const dns1035Expression = new RegExp(`^${dns1035Pattern}$`);

/** RFC 1123 label: namespaces and others, at most 63 characters. */
export function dnsLabelProblems(value: string): readonly string[] {
  const problems = mismatch(
    value,
    dnsLabelExpression,
    dnsLabelText,
    dnsLabelPattern,
    'my-name',
    '123-abc',
  );
  // A valid subdomain that is not a valid label fails only because of its dots.
  const hasDots = problems.length > 0 && dnsSubdomainExpression.test(value);
  return [...tooLong(value, 63), ...(hasDots ? ['must not contain dots'] : problems)];
}

/** RFC 1123 subdomain: most names, at most 253 characters. */
export function dnsSubdomainProblems(value: string): readonly string[] {
  return [...tooLong(value, 253), ...subdomainMismatch(value)];
}

function subdomainMismatch(value: string): readonly string[] {
  const text = dnsSubdomainText;
  return mismatch(value, dnsSubdomainExpression, text, dnsSubdomainPattern, 'example.com');
}

/** RFC 1035 label: versions of APIs, at most 63 characters, begins with a letter. */
export function dns1035LabelProblems(value: string): readonly string[] {
  return [
    ...tooLong(value, 63),
    ...mismatch(value, dns1035Expression, dns1035Text, dns1035Pattern, 'my-name', 'abc-123'),
  ];
}

/** Anything that is one path segment: RBAC objects and others. */
export function pathSegmentProblems(value: string, isPrefix = false): readonly string[] {
  const problems: string[] = [];
  if (!isPrefix && (value === '.' || value === '..')) problems.push(`may not be '${value}'`);
  for (const part of ['/', '%']) {
    if (value.includes(part)) problems.push(`may not contain '${part}'`);
  }
  return problems;
}

const labelPattern = '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]';
const labelKeyExpression = new RegExp(`^${labelPattern}$`);
const labelValueExpression = new RegExp(`^(${labelPattern})?$`);
const labelKeyText =
  "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an " +
  'alphanumeric character';
const labelValueText =
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or " +
  "'.', and must start and end with an alphanumeric character";

/** Label key, which Kubernetes also calls a qualified name: `[subdomain/]name`. */
export function labelKeyProblems(key: string): readonly string[] {
  const parts = key.split('/');
  const keyMismatch = (name: string, subject: string): readonly string[] =>
    mismatch(
      name,
      labelKeyExpression,
      `${subject} ${labelKeyText}`,
      labelPattern,
      'MyName',
      'my.name',
      '123-abc',
    );
  if (parts.length > 2) {
    const tail = "with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')";
    return keyMismatch(key, 'a valid label key').map((problem) => `${problem} ${tail}`);
  }
  const problems: string[] = [];
  const name = parts.at(-1) ?? '';
  const prefix = parts.length === 2 ? parts[0] : undefined;
  if (prefix === '') problems.push('prefix part must be non-empty');
  else if (prefix !== undefined) {
    const found = [...tooManyBytes(prefix, 253), ...subdomainMismatch(prefix)];
    problems.push(...found.map((problem) => `prefix part ${problem}`));
  }
  if (name === '') problems.push('name part must be non-empty');
  else problems.push(...tooManyBytes(name, 63).map((problem) => `name part ${problem}`));
  return [...problems, ...keyMismatch(name, 'name part')];
}

/** Label value: empty, or as the name part of a key. */
export function labelValueProblems(value: string): readonly string[] {
  const examples = ['MyValue', 'my_value', '12345'];
  return [
    ...tooManyBytes(value, 63),
    ...mismatch(value, labelValueExpression, labelValueText, `(${labelPattern})?`, ...examples),
  ];
}

/** A message about a label's key or value, as Kubernetes words it before 1.35. */
export function withOlderLabelWording(message: string): string {
  return message
    .replace(/(?<=must be no more than (?:63|253) )bytes/g, 'characters')
    .replace('a valid label key must', 'a qualified name must');
}

/** A trailing dash is fine in a prefix, since characters follow it. */
export function maskTrailingDash(name: string, isPrefix: boolean): string {
  return isPrefix && name.length > 1 && name.endsWith('-') ? `${name.slice(0, -1)}a` : name;
}

function tooLong(value: string, most: number): readonly string[] {
  return value.length > most ? [`must be no more than ${String(most)} characters`] : [];
}

/** Newer Kubernetes messages count bytes. Valid values are ASCII, so the length is the same. */
function tooManyBytes(value: string, most: number): readonly string[] {
  return value.length > most ? [`must be no more than ${String(most)} bytes`] : [];
}

/** The message for a value that does not match an expression, in the format of k8s' RegexError. */
export function mismatch(
  value: string,
  expression: RegExp,
  text: string,
  pattern: string,
  ...examples: readonly string[]
): readonly string[] {
  if (expression.test(value)) return [];
  const shown = examples.map((each) => `'${each}'`).join(',  or ');
  const start = shown === '' ? '' : `e.g. ${shown}, `;
  return [`${text} (${start}regex used for validation is '${pattern}')`];
}
