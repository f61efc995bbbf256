/** Names with a random suffix, as `metadata.generateName` asks for (K42). */
import type { Random } from '../../base/ports/random';

/** No vowels or look-alike characters, so no accidental words (k8s: util/rand). */
const SUFFIX_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';
const SUFFIX_LENGTH = 5;
/** With the suffix this makes 63, the maximum length of a DNS label. */
const BASE_LENGTH_MAX = 58;

/** `base`, truncated to 58 characters, followed by five random ones. */
export function generateName(base: string, random: Random): string {
  const suffix = Array.from({ length: SUFFIX_LENGTH }, () => drawn(random));
  return base.slice(0, BASE_LENGTH_MAX) + suffix.join('');
}

function drawn(random: Random): string {
  return SUFFIX_ALPHABET.charAt(random.below(SUFFIX_ALPHABET.length));
}
