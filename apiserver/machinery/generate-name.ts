/** Names with a random suffix, as `metadata.generateName` asks for (K42). */
import type { Random } from '../../base/ports/random';

/** No vowels or look-alike characters, so no accidental words (k8s: util/rand). */
const SUFFIX_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';
const SUFFIX_LENGTH = 5;
/** With the suffix this makes 63, the maximum length of a DNS label. */
const BASE_LENGTH_MAX = 58;

/** `base`, truncated to 58 characters, followed by five random ones. */
export function generateName(base: string, random: Random): string {
  let name = base.slice(0, BASE_LENGTH_MAX);
  for (let i = 0; i < SUFFIX_LENGTH; i++) {
    name += SUFFIX_ALPHABET.charAt(random.below(SUFFIX_ALPHABET.length));
  }
  return name;
}
