/**
 * The string formats of custom resource schemas. k8s: kube-openapi/pkg/validation/strfmt, limited
 * to the list in apiextensions-apiserver/pkg/apiserver/validation/formats.go. Others are ignored.
 */
import { parseDurationNanos } from '../../base/encoding/go-duration';
import { parseTime } from './time';
import { isCidr, isIpv4, isIpv6, isMacAddress } from './addresses';

type Check = (text: string) => boolean;

function pattern(expression: RegExp): Check {
  return (text) => expression.test(text);
}

const shortName = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const shortNameExpression = new RegExp(`^${shortName}$`);
const longNameExpression = new RegExp(`^${shortName}(\\.${shortName})*$`);
const colourPart = '\\s*(0|[1-9]\\d?|1\\d\\d?|2[0-4]\\d|25[0-5])\\s*';

/** By name without dashes: `date-time` and `datetime` are one format. */
const formats: ReadonlyMap<string, Check> = new Map<string, Check>([
  ['bsonobjectid', pattern(/^[0-9a-fA-F]{24}$/)],
  [
    'byte',
    pattern(/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{4})$/),
  ],
  ['cidr', isCidr],
  ['creditcard', isCreditCard],
  ['date', isDate],
  ['datetime', isDateTime],
  ['duration', isDuration],
  ['email', isEmail],
  ['hexcolor', pattern(/^#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})$/)],
  ['hostname', isHostname],
  ['ipv4', (text) => isIpv4(text) || (text.includes('.') && isIpv6(text))],
  ['ipv6', isIpv6],
  ['isbn', (text) => isIsbn10(text) || isIsbn13(text)],
  ['isbn10', isIsbn10],
  ['isbn13', isIsbn13],
  ['k8slongname', (text) => text.length <= 253 && longNameExpression.test(text)],
  ['k8sshortname', (text) => text.length <= 63 && shortNameExpression.test(text)],
  ['mac', isMacAddress],
  ['password', () => true],
  ['rgbcolor', pattern(new RegExp(`^rgb\\(${colourPart},${colourPart},${colourPart}\\)$`))],
  ['ssn', pattern(/^\d{3}[- ]?\d{2}[- ]?\d{4}$/)],
  ['uri', isUri],
  ['uuid', uuid('[0-9a-f]{4}', '[0-9a-f]{4}')],
  ['uuid3', uuid('3[0-9a-f]{3}', '[0-9a-f]{4}')],
  ['uuid4', uuid('4[0-9a-f]{3}', '[89ab][0-9a-f]{3}')],
  ['uuid5', uuid('5[0-9a-f]{3}', '[89ab][0-9a-f]{3}')],
]);

/** The validator of a string format; undefined if Kubernetes does not know the format. */
export function formatOf(name: string): Check | undefined {
  return formats.get(name.replaceAll('-', ''));
}

function uuid(third: string, fourth: string): Check {
  return pattern(new RegExp(`^[0-9a-f]{8}-?[0-9a-f]{4}-?${third}-?${fourth}-?[0-9a-f]{12}$`, 'i'));
}

function isDate(text: string): boolean {
  return /^\d{4}-\d\d-\d\d$/.test(text) && parseTime(`${text}T00:00:00Z`) !== undefined;
}

function isDateTime(text: string): boolean {
  const [date = '', time = ''] = text.toLowerCase().split('t');
  const match = /^(\d\d):(\d\d):(\d\d)(?:.\d+)?(?:z|[+-]\d\d:\d\d)$/.exec(time);
  if (match === null || !isDate(date)) return false;
  const [, hour = '', minute = '', second = ''] = match;
  return hour <= '23' && minute <= '59' && second <= '59';
}

/** As Go writes it (`1h30m`), or as Scala does (`2 days`). */
function isDuration(text: string): boolean {
  return (parseDurationNanos(text) ?? spelledDurationNanos(text)) !== undefined;
}

const SECOND = 1_000_000_000n;
const DURATION_UNITS: readonly (readonly [spellings: RegExp, nanos: bigint])[] = [
  [/^(ns|nano.*)$/i, 1n],
  [/^(us|µs|micro.*)$/i, 1_000n],
  [/^(ms|milli.*)$/i, 1_000_000n],
  [/^(s|sec.*)$/i, SECOND],
  [/^(m|min.*)$/i, 60n * SECOND],
  [/^(h|hr|hour.*)$/i, 3_600n * SECOND],
  [/^(d|day.*)$/i, 86_400n * SECOND],
  [/^(w|wk|week.*)$/i, 604_800n * SECOND],
];

/** Parses what the format `duration` allows beyond Go's syntax, such as `1d` or `2 weeks`. */
export function spelledDurationNanos(text: string): bigint | undefined {
  let total: bigint | undefined;
  for (const [, count = '', unit = ''] of text.matchAll(/(?<!\d)(\d{1,19})\s*([A-Za-zµ]+)/g)) {
    const nanos = DURATION_UNITS.find(([spellings]) => spellings.test(unit))?.[1];
    if (nanos !== undefined) total = (total ?? 0n) + BigInt(count) * nanos;
  }
  return total;
}

const atom = "[A-Za-z0-9!#$%&'*+/=?^_`{|}~\\u0080-\\uffff-]+";
const address = `(${atom}(\\.${atom})*|"([^"\\\\]|\\\\.)*")@(${atom}(\\.${atom})*|\\[[^\\]]*\\])`;
const addressExpression = new RegExp(`^\\s*${address}\\s*$`);
const namedAddressExpression = new RegExp(`^[^<>@]*<${address}>\\s*$`);

function isEmail(text: string): boolean {
  return addressExpression.test(text) || namedAddressExpression.test(text);
}

function isHostname(text: string): boolean {
  const labels = text.split('.');
  const last = labels.pop() ?? '';
  if (Buffer.byteLength(text) > 255) return false;
  if (labels.length === 0)
    return /^[a-zA-Z0-9\p{S}\p{L}](-?[a-zA-Z0-9\p{S}\p{L}]{0,62})?$/u.test(last);
  const label = /^[a-zA-Z0-9\p{S}\p{L}]([-a-zA-Z0-9\p{S}\p{L}]{0,61}[a-zA-Z0-9\p{S}\p{L}])?$/u;
  return labels.every((each) => label.test(each)) && /^[a-zA-Z\p{L}]{2,63}$/u.test(last);
}

/** What Go's `url.ParseRequestURI` takes: an absolute URI or an absolute path. */
function isUri(text: string): boolean {
  if (text === '*') return true;
  if (/[\x00-\x1f\x7f]|%(?![0-9a-fA-F]{2})/.test(text)) return false;
  const [, scheme = '', rest = ''] = /^(?:([a-zA-Z][-+.a-zA-Z0-9]*):)?(.*)$/.exec(text) ?? [];
  if (scheme === '' || !rest.startsWith('//')) return scheme !== '' || rest.startsWith('/');
  const host = (/^\/\/([^/?]*)/.exec(rest)?.[1] ?? '').replace(/^.*@/, '');
  return /^(\[[0-9a-fA-F:.]+(%25[^\]]*)?\]|[^\s:[\]<>"\\^`{|}]*)(:\d*)?$/.test(host);
}

function digitsOf(text: string): readonly number[] {
  return text.match(/[\dX]/g)?.map((digit) => (digit === 'X' ? 10 : Number(digit))) ?? [];
}

function isIsbn10(text: string): boolean {
  if (!/^(\d[\s-]*){9}[\dX]$/.test(text)) return false;
  return digitsOf(text).reduce((sum, digit, index) => sum + digit * (index + 1), 0) % 11 === 0;
}

function isIsbn13(text: string): boolean {
  if (!/^(\d[\s-]*){12}\d$/.test(text)) return false;
  const weighted = digitsOf(text).map((digit, index) => digit * (index % 2 === 0 ? 1 : 3));
  return weighted.reduce((sum, each) => sum + each, 0) % 10 === 0;
}

const cardExpressions = [
  /^(4\d{12}(\d{3})?|5[1-5]\d{14}|6(011|5\d\d)\d{12})$/,
  /^(3[47]\d{13}|3(0[0-5]|[68]\d)\d{11}|(2131|1800|35\d{3})\d{11})$/,
];

/** Luhn's checksum. */
function isCreditCard(text: string): boolean {
  const compact = text.replace(/\D/g, '');
  if (!cardExpressions.some((each) => each.test(compact))) return false;
  const doubled = [...digitsOf(compact)].reverse().map((digit, index) => {
    const twice = index % 2 === 0 ? digit : digit * 2;
    return twice > 9 ? twice - 9 : twice;
  });
  return doubled.reduce((sum, each) => sum + each, 0) % 10 === 0;
}
