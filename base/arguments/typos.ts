/** Recognizes a misspelled name. */

/** Fewer letters are part of many names by chance. */
const PART_LETTERS_MIN = 3;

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

/** The known name that `given` misspells. A known name misspells none, however close another is. */
export function misspelledName(given: string, known: readonly string[]): string | undefined {
  if (known.includes(given)) return undefined;
  // `PATCH` stands for `patch`, although it is also one edit from `watch`.
  const respelled = known.find((name) => lettersOf(name) === lettersOf(given));
  return respelled ?? known.find((name) => isTypoOf(given, name));
}

/** The known name that `given` misspells, or else the one closest in length that it is part of. */
export function nearestName(given: string, known: readonly string[]): string | undefined {
  const misspelled = misspelledName(given, known);
  if (misspelled !== undefined) return misspelled;
  const distanceOf = (name: string): number => Math.abs(name.length - given.length);
  return known
    .filter((name) => isPartOf(given, name) || isPartOf(name, given))
    .toSorted((a, b) => distanceOf(a) - distanceOf(b))[0];
}

function isPartOf(part: string, whole: string): boolean {
  return lettersOf(part).length >= PART_LETTERS_MIN && lettersOf(whole).includes(lettersOf(part));
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, '');
}
