/** Named string formats (k8s: apiserver/pkg/cel/library/format.go). */
import {
  dns1035LabelProblems,
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelKeyProblems,
  labelValueProblems,
  maskTrailingDash,
} from '../../machinery/name-validation';
import { formatOf } from '../../machinery/text-formats';
import { none, type CelValue, type Implementation, type Library, type TextFormat } from '../values';
import { parseUrl } from './url-syntax';

/** The error messages for a string; empty if it has the format. */
type Problems = (text: string) => readonly string[];

/** A name prefix may end with a dash. */
function prefix(problems: Problems): Problems {
  return (text) => problems(maskTrailingDash(text, true));
}

function format(name: string, problem: string): Problems {
  return (text) => (formatOf(name)?.(text) === true ? [] : [problem]);
}

const formats: Readonly<Record<string, Problems>> = {
  dns1123Label: dnsLabelProblems,
  dns1123Subdomain: dnsSubdomainProblems,
  dns1035Label: dns1035LabelProblems,
  qualifiedName: labelKeyProblems,
  dns1123LabelPrefix: prefix(dnsLabelProblems),
  dns1123SubdomainPrefix: prefix(dnsSubdomainProblems),
  dns1035LabelPrefix: prefix(dns1035LabelProblems),
  labelValue: labelValueProblems,
  uri: (text) => {
    const url = parseUrl(text, 'request');
    return typeof url === 'string' ? [url] : [];
  },
  uuid: format('uuid', 'does not match the UUID format'),
  byte: format('byte', 'invalid base64'),
  date: format('date', 'invalid date'),
  datetime: format('datetime', 'invalid datetime'),
};

function named(name: string): TextFormat {
  return { kind: 'format', text: name };
}

function validate({ text: name }: TextFormat, text: string): CelValue {
  const problems = formats[name]?.(text) ?? [];
  return problems.length === 0 ? none : { kind: 'optional', value: problems };
}

const constants = Object.keys(formats).map((name): [string, Implementation] => [
  `format::${name}(): format`,
  () => named(name),
]);

/** `format.named`, a function for each format, and the method `validate`. */
export const formatFunctions: Library = {
  ...Object.fromEntries(constants),
  'format::named(string): optional<format>': (name: string) =>
    Object.hasOwn(formats, name) ? { kind: 'optional', value: named(name) } : none,
  'format.validate(string): optional<list<string>>': validate,
};
