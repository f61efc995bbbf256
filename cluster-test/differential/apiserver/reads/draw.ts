/** Random choices that the grammars share. */
import type { Random } from '../../../../base/ports/random';

/** True in `percent` of 100 draws. */
export function chance(random: Random, percent: number): boolean {
  return random.below(100) < percent;
}

/** Draws between `least` and `most` values. */
export function several<T>(random: Random, least: number, most: number, draw: () => T): T[] {
  return Array.from({ length: least + random.below(most - least + 1) }, draw);
}

/** Inserts one of `pieces`, or deletes or doubles a character. */
export function mistype(random: Random, text: string, pieces: readonly string[]): string {
  const characters = Array.from(text);
  const at = random.below(characters.length + 1);
  const current = characters[at] ?? '';
  characters[at] = random.pick([random.pick(pieces) + current, '', current + current]);
  return characters.join('');
}
