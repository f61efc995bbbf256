/** The grammar of label selectors, valid and nearly valid. */
import type { Random } from '../../../../base/ports/random';
import { chance, mistype, several } from './draw';

const KEYS = [
  'app',
  'app',
  'n',
  'tier',
  'example.com/zone',
  'in',
  'notin',
  'absent',
  'constructor',
];
const ODD_KEYS = [
  ...'App 1 a_b -a a- a/b/c /a a/ A.com/a a..b/c -a/-b __proto__ é "app" a*'.split(' '),
  'k'.repeat(63),
  'k'.repeat(64),
  `${'p'.repeat(254)}/a`,
];
const VALUES = ['web', 'db', 'Web', '', '', 'a', 'x', '1', '007', 'in', 'notin'];
const ODD_VALUES = [
  ..."-a a- a/b a_b.c 'web' * é \u{1f600} a\\b \u0001 \u007f \u00a0 \u2028 \ufeff".split(' '),
  'v'.repeat(63),
  'v'.repeat(64),
  '-'.repeat(64),
];
const NUMBERS = '0 1 2 5 7 9 10 007 9223372036854775806 9223372036854775807'.split(' ');
const ODD_NUMBERS = [
  ...'-1 +1 -0 1.5 1. 1e3 0x10 1_0 ten ١ 9223372036854775808 -9223372036854775808'.split(' '),
  '',
  '1'.padStart(63, '0'),
  '1'.padStart(64, '0'),
];
const SPACES = [' ', ' ', '  ', '\t', '\n', '\r'];
const PIECES = [...'! = == != < > >= ( ) , ,, in notin && ; \0 \v \f'.split(' '), ' '];

/** A selector. With `oddPercent` at 0 it is valid. */
export function labelSelector(random: Random, oddPercent: number): string {
  const pick = (usual: readonly string[], odd: readonly string[]): string =>
    random.pick(chance(random, oddPercent) ? odd : usual);
  const gap = (): string => (chance(random, 20) ? random.pick(SPACES) : '');
  const spaced = (text: string): string => gap() + text + gap();
  const key = (): string => spaced(pick(KEYS, ODD_KEYS));
  const value = (): string => spaced(pick(VALUES, ODD_VALUES));
  const set = (): string => several(random, 0, oddPercent === 0 ? 2 : 5, value).join(',');
  const requirements = [
    key,
    () => `${gap()}!${key()}`,
    () => key() + random.pick(['=', '==', '!=']) + value(),
    () => `${key()} ${random.pick(['in', 'notin'])}${gap()}(${set()})${gap()}`,
    () => spaced(pick(['n'], KEYS)) + random.pick(['<', '>']) + spaced(number()),
  ];
  const number = (): string => random.pick(chance(random, 3 * oddPercent) ? ODD_NUMBERS : NUMBERS);
  const text = several(random, 1, random.pick([1, 1, 3]), () => random.pick(requirements)()).join();
  return chance(random, 2 * oddPercent) ? mistype(random, text, PIECES) : text;
}
