/** Estimates the compiled size of a regular expression without compiling it. */

/** In this order: quoted text, escapes, classes, the beginning and end of groups, repetitions. */
const tokens = [
  /\\Q([^]*?)(?:\\E|$)/,
  /\\[pPx]\{[^}]*(?:\}|$)|\\[^]?/,
  /\[\^?\]?(?:\\[^]?|\[:\^?\w+:\]|[^\]\\])*(?:\]|$)/,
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
  for (const [text, quoted, least, most = ''] of pattern.matchAll(token)) {
    if (text.startsWith('(')) {
      around.push(size);
      size = 0;
      continue;
    }
    if (text === ')') {
      last = size + 2;
      size = around.pop() ?? 0;
    } else if (least === undefined) last = quoted?.length ?? 1;
    else {
      size -= last;
      last *= Math.max(1, Number(least), Number(most));
    }
    size += last;
  }
  return around.reduce((sum, each) => sum + each, size);
}
