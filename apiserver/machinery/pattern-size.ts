/** Estimates the compiled size of a regular expression without compiling it. */

/** In this order: quoted text, escapes, classes, flags, the ends of groups, repetitions. */
const tokens = [
  /\\Q([^]*?)(?:\\E|$)/,
  /\\[pPx]\{[^}]*(?:\}|$)|\\[^]?/,
  /\[\^?\]?(?:\\[^]?|\[:\^?\w+:\]|[^\]\\])*(?:\]|$)/,
  /(\(\?[a-zA-Z-]*\))/,
  /\((?:\?[\w<-]*[:>]?)?|\)/,
  /\{(\d+)(?:,(\d*))?\}|[^]/,
];
const token = new RegExp(tokens.map(({ source }) => source).join('|'), 'g');

/**
 * The approximate number of instructions: one per character, with each repetition expanded to its
 * maximum count.
 */
export function patternSize(pattern: string): number {
  const around: number[] = [];
  let size = 0;
  let last = 0;
  for (const [text, quoted, flags, least, most = ''] of pattern.matchAll(token)) {
    // A repetition after these applies to what precedes them.
    if (flags !== undefined || quoted === '') continue;
    if (text.startsWith('(')) {
      around.push(size);
      size = 0;
      continue;
    }
    if (text === ')') {
      last = size + 2;
      size = around.pop() ?? 0;
    } else if ('*+?'.includes(text)) {
      size -= last;
      last += 1;
    } else if (least === undefined) last = quoted?.length ?? 1;
    else {
      size -= last;
      last *= Math.max(1, Number(least), Number(most));
    }
    size += last;
  }
  return around.reduce((sum, each) => sum + each, size);
}
