/** Where a durable server may differ from kube-apiserver. A test server never may. */
import type { Equivalent } from './equivalents';
import { parameterOf, type Outcome } from './outcome';
import type { Read } from './subject';

/** kube-apiserver's response to an equivalent request. */
export interface Expected extends Pick<Equivalent, 'reason' | 'isResumed'> {
  readonly lines: readonly string[];
}

const BAD_REQUEST = '400: 400 BadRequest [] ';

/** The error for a selector that earlier releases rejected, and Kubernetes reads only in part. */
function rejectionOf(read: Read): string | undefined {
  if (parameterOf(read, 'labelSelector')?.includes('\0') === true) {
    return 'a label selector must not contain a NUL character';
  }
  const fields = parameterOf(read, 'fieldSelector') ?? '';
  const hasEmptyTerm = /(^|,)[!=]?=(,|$)/.test(fields.replace(/\\./gs, 'x'));
  return hasEmptyTerm ? `invalid selector: '${fields}'; a term has no field` : undefined;
}

/** kube-apiserver's lines, with 400 for its 500 about a malformed resourceVersion. */
function withBadVersionAs400(lines: readonly string[]): string {
  const failure = /^500: 500 \w* \[\] (?=resourceVersion: Invalid value)/;
  return lines.join('\n').replace(failure, `${BAD_REQUEST}invalid resource version: `);
}

/** Why a durable server's outcome may differ from the real one; undefined if it may not. */
export function durableAllowance(
  read: Read,
  ours: Outcome,
  real: Outcome,
  expected: readonly Expected[],
): string | undefined {
  const text = ours.lines.join('\n');
  const rejection = rejectionOf(read);
  if (rejection !== undefined && text === BAD_REQUEST + rejection) {
    return 'rejects a NUL or an empty term, as earlier releases did';
  }
  if (text === withBadVersionAs400(real.lines)) {
    return 'sends 400 for a watch from a malformed resourceVersion, as earlier releases did';
  }
  const isRefused = real.lines[0]?.startsWith('400:') === true;
  const isCutOff = real.lines[1] === 'ended' && Number(parameterOf(read, 'timeoutSeconds')) < 0;
  const needsWarning = text.startsWith('200:') && (isRefused || isCutOff);
  if (needsWarning && !ours.warnings.includes('keelson accepts this request')) return undefined;
  const isServed = text.startsWith('200:') && !ours.lines.some((line) => line.startsWith('ERROR'));
  return expected.find(
    ({ lines, isResumed }) => text === withBadVersionAs400(lines) && (isServed || !isResumed),
  )?.reason;
}
