/** Recognizes a misspelled name. */

/**
 * Whether two names differ only in case, separators and one edit: a character that is added,
 * missing, replaced, or swapped with its neighbour. With two edits, `state` would resemble `start`.
 */
export function isTypoOf(given: string, known: string): boolean {
  const a = lettersOf(given);
  const b = lettersOf(known);
  let same = 0;
  while (same < a.length && a[same] === b[same]) same++;
  const x = a.slice(same);
  const y = b.slice(same);
  const isSwapped = x[0] === y[1] && x[1] === y[0] && x.slice(2) === y.slice(2);
  return isSwapped || x.slice(1) === y.slice(1) || x.slice(1) === y || x === y.slice(1);
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, '');
}
