/**
 * Rewrites a request that a durable server reads differently on purpose, so that kube-apiserver
 * gives the response that the durable server must give. It uses none of keelson's parsers.
 */
import { escaped } from './field-selectors';
import { labelValues, podAddresses } from './fixtures';
import { parameterOf } from './outcome';
import type { Read } from './subject';

/** A request for kube-apiserver, and how the durable server differs if it responds alike. */
export interface Equivalent extends Read {
  readonly reason: string;
  /** The request replaces a start from before kube-apiserver's cache. */
  readonly isResumed: boolean;
}

const BOUND = /([<>])[ \t\r\n]*([+-]\d+|\d{64,})(?![^ \t\r\n=!(),><])/g;
const LAST_COMMAS = /,[ \t\r\n]*,[ \t\r\n,]*\)/g;
const POD_IPS = /(?<=^|,)status\.podIPs(!=|==|=)((?:\\[\\,=]|[^\\,=])*)(?=,|$)/g;

const isInt64 = (text: string): boolean => BigInt.asIntN(64, BigInt(text)) === BigInt(text);

const INTEGERS = labelValues().filter((value) => /^\d+$/.test(value) && isInt64(value));
const FIRST_ADDRESSES = new Map(podAddresses().map((all) => [escaped(all.join()), all[0]]));

function withParameter(read: Read, name: string, value: string | undefined): Read {
  if (value === parameterOf(read, name)) return read;
  const others = read.parameters.filter(([each]) => each !== name);
  return { path: read.path, parameters: value === undefined ? others : [...others, [name, value]] };
}

function isWatch(read: Read): boolean {
  return !/^(0|false)$/i.test(parameterOf(read, 'watch') ?? 'false');
}

function unsignedBound(text: string, operator: string, bound: string): string {
  if (!isInt64(bound)) return text;
  if (BigInt(bound) >= 0) return `${operator}${BigInt(bound)}`;
  // No label is negative, so either all integers match or none.
  return operator === '>' ? ` in (${INTEGERS.join()})` : '<0';
}

function withValidLabels(read: Read): Read {
  const selector = parameterOf(read, 'labelSelector');
  const valid = selector?.replace(BOUND, unsignedBound).replace(LAST_COMMAS, ',)');
  return withParameter(read, 'labelSelector', valid);
}

function withoutEmptyNumbers(read: Read): Read {
  return ['limit', 'timeoutSeconds']
    .filter((name) => parameterOf(read, name) === '')
    .reduce((each, name) => withParameter(each, name, undefined), read);
}

function withoutNegativeTimeout(read: Read): Read {
  const isNegative = isWatch(read) && Number(parameterOf(read, 'timeoutSeconds')) < 0;
  return isNegative ? withParameter(read, 'timeoutSeconds', undefined) : read;
}

function byFirstAddress(read: Read): Read {
  const selector = parameterOf(read, 'fieldSelector')?.replace(
    POD_IPS,
    (_, operator: string, value: string) =>
      `status.podIP${operator}${value && (FIRST_ADDRESSES.get(value) ?? 'none')}`,
  );
  return read.path.endsWith('/pods') ? withParameter(read, 'fieldSelector', selector) : read;
}

function withExactName(read: Read): Read {
  const isExact =
    !isWatch(read) &&
    /(^|,)metadata\.name=/.test(parameterOf(read, 'fieldSelector') ?? '') &&
    Number(parameterOf(read, 'limit')) > 0 &&
    /^[$1-9]/.test(parameterOf(read, 'resourceVersion') ?? '') &&
    !parameterOf(read, 'resourceVersionMatch') &&
    !parameterOf(read, 'continue');
  return isExact ? withParameter(read, 'resourceVersionMatch', 'Exact') : read;
}

const REWRITES = [
  [withValidLabels, 'serves a label selector with a warning'],
  [withoutEmptyNumbers, 'ignores an empty parameter with a warning'],
  [withoutNegativeTimeout, 'ignores a negative timeout with a warning'],
  [byFirstAddress, 'selects by status.podIPs'],
  [withExactName, 'reads one name at the revision that a limit makes exact'],
] as const;

/** The requests whose responses a durable server may give in place of that to `read`. */
export function equivalentsOf(read: Read): readonly Equivalent[] {
  const reasons = REWRITES.flatMap(([rewrite, reason]) => (rewrite(read) === read ? [] : reason));
  const rewritten = REWRITES.reduce((each, [rewrite]) => rewrite(each), read);
  const equivalents: Equivalent[] = [];
  if (reasons.length > 0) {
    equivalents.push({ ...rewritten, reason: reasons.join(', and '), isResumed: false });
  }
  // The watched kinds have no objects before `$start`, so an earlier start has the same events.
  if (isWatch(read) && /^\$(0|default)$/.test(parameterOf(read, 'resourceVersion') ?? '')) {
    const reason = 'resumes a watch from before its cache began';
    const resumed = withParameter(rewritten, 'resourceVersion', '$start');
    equivalents.push({ ...resumed, reason, isResumed: true });
  }
  return equivalents;
}
