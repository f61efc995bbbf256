/** Where keelson's lists and watches may differ from those of kube-apiserver. */
import type { Equivalent } from './equivalents';
import { parameterOf, type Outcome } from './outcome';
import type { Read } from './subject';

/** kube-apiserver's response to an equivalent request. */
export interface Expected extends Pick<Equivalent, 'reason' | 'isResumed'> {
  readonly lines: readonly string[];
}

const BAD_REQUEST = '400: 400 BadRequest [] ';

/** keelson's error for a selector that Kubernetes reads only in part. */
function rejectionOf(read: Read): string | undefined {
  if (parameterOf(read, 'labelSelector')?.includes('\0') === true) {
    return 'a label selector must not contain a NUL character';
  }
  const fields = parameterOf(read, 'fieldSelector') ?? '';
  const hasEmptyTerm = /(^|,)[!=]?=(,|$)/.test(fields.replace(/\\./gs, 'x'));
  return hasEmptyTerm ? `invalid selector: '${fields}'; a term has no field` : undefined;
}

/** Why a server's outcome may differ from the real one; undefined if it may not. */
export function allowanceFor(
  server: 'test' | 'durable',
  read: Read,
  ours: Outcome,
  expected: readonly Expected[],
): string | undefined {
  const text = ours.lines.join('\n');
  const rejection = rejectionOf(read);
  if (rejection !== undefined && text === BAD_REQUEST + rejection) {
    return 'keelson rejects a NUL or an empty term, with which a deletion would reach too much';
  }
  const isServed = text.startsWith('200:') && !ours.lines.some((line) => line.startsWith('ERROR'));
  const mayResume = server === 'durable' && isServed;
  return expected.find(
    ({ lines, isResumed }) => text === lines.join('\n') && (mayResume || !isResumed),
  )?.reason;
}
