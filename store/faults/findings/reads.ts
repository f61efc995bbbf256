/** What a response has told its client about keys. */
import type { SeenResponse } from './detector';
import { toSpan, type Span } from './keys';
import type { Moment } from './report';

/** The revision of a read without a result is infinite: it may have shown anything. */
export interface Read extends Moment {
  readonly span: Span;
}

/** A limited read counts for its whole range, since its client may go on with further pages. */
export function readsOf({ steps, result, timeMs }: SeenResponse): Read[] {
  return steps.flatMap(({ operation }) => {
    if (operation.kind !== 'range') return [];
    const current = result?.kind === 'keys' ? result.result.revision : Infinity;
    return { span: toSpan(operation.range), revision: operation.revision || current, timeMs };
  });
}
