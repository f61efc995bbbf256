/** Generates the paths of printer columns, and has the objects that they are tried on. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { SeededRandom } from '../../../../base/ports/random';

/**
 * Go visits a map in a random order, so only these specs, whose maps have one key each, have a
 * definite first match for `*` and `..`.
 */
export const NARROW_SPECS: readonly JsonObject[] = [
  { a: [{ a: 1 }, { b: 'x' }, { a: [2, 3] }, { a: 'x' }] },
  { a: { b: { a: [[], ['x', 'y'], [{ b: true }]] } } },
  { a: [{ a: 2 }, { a: 1 }, { a: 1 }] },
  { a: [{ a: 'y' }, { a: 'x' }, { a: 'é' }, { b: 'x)' }] },
  { b: [[{ a: 1.5 }, { a: 0.5 }], [], [{ a: 2.5 }]] },
  { a: [null, { a: null }, [0]] },
  { 'a.b': { '': 'x' } },
  { a: ['', 'x', 'xy'] },
  { a: [] },
];

/** Specs with maps of several keys. */
export const WIDE_SPECS: readonly JsonObject[] = [
  {
    a: [
      { a: 'x', b: 'first', 'a.b': 1 },
      { a: 'y', b: 'y', 'a.b': 2 },
      { b: 'third', 'a.b': 3 },
    ],
    b: { b: [1, 2, 3, 4], a: { z: '<&>\u2028', é: [], Z: {} } },
    'a.b': 'dotted',
    'a b': 'spaced',
    'a,b': 'comma',
    'a-b/c': 0.000012,
    '*': 'star',
    '': { a: 'unnamed' },
    é: 1000000.5,
  },
  {
    a: [
      { a: true, b: false },
      { a: false, b: false },
    ],
    b: [
      { a: 1, b: [1, 2] },
      { a: 2, b: [2] },
      { a: 3, b: [] },
    ],
    'a.b': null,
    'a-b/c': [1e-7, 999999.5, 0.0001, 12345678],
    é: -2.5,
  },
];

/** Whether the path may visit all values of a map. */
export function mayVisitMap(path: string): boolean {
  return /\.\.|'\.|[.']\*/.test(path);
}

const NAMES = ['a', 'a', 'a', 'b', 'b', '*', '', 'a\\.b', 'a.b', 'a\\ b', 'a b', 'a\\,b', 'a-b/c'];
const RARE_NAMES = ['\\*', 'é', '\\a', '.a', 'none', 'a,b', 'a}', '0'];
const INDEXES = ['', '0', '0', '1', '2', '-1', '-2', '3', '9', '-9', '-0', '01'];
const OPERATORS = ['==', '==', '==', '!=', '!=', '<', '<=', '>', '>=', '=', '<>', '=~'];
const LITERALS = String.raw`"x" 'x' "y" "" "x)" "\x78" "\u00e9" '\303\251' "\"" x
  1 2 +1 -1 1.0 1.5 1. 120 9223372036854775808 true false`.split(/\s+/);
const NOISE = [
  ...Array.from(' \t\n.,:[]()\'"\\@$*?{}=-+1aé'),
  '..',
  '[?(',
  ')]',
  '}{',
  ' true',
  ' x',
];

/** Distinct paths. Each starts in `spec`, and about a third have a stray or missing character. */
export function generatePaths(seed: string, count: number): readonly string[] {
  const random = new SeededRandom(seed);
  const below = (end: number): number => random.below(end);
  const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  const some = (least: number, most: number, one: () => string): string[] =>
    Array.from({ length: least + below(most - least + 1) }, one);
  const name = (): string => pick(below(8) === 0 ? RARE_NAMES : NAMES);
  const index = (): string => pick(INDEXES);
  const space = (): string => pick(['', '', ' ']);
  const item = (): string =>
    pick([index, index, () => '*', () => some(2, 3, index).join(':'), () => `'${name()}'`])();
  const plainStep = (): string =>
    pick([
      () => `.${name()}`,
      () => `.${name()}`,
      () => `[${item()}]`,
      () => `[${item()}]`,
      () => `[${some(2, 3, item).join(`,${space()}`)}]`,
      () => `..${name()}`,
    ])();
  const side = (): string => pick(['@.a', '@.a', '@.b', '@', `@${some(1, 2, plainStep).join('')}`]);
  const comparison = (): string =>
    [side(), pick(OPERATORS), below(4) === 0 ? side() : pick(LITERALS)].join(space());
  const filter = (): string => `[?(${below(4) === 0 ? side() : comparison()})]`;
  const step = (): string => (below(4) === 0 ? filter() : plainStep());
  const paths = new Set<string>();
  while (paths.size < count) {
    const steps = Array.from(pick(['.a', '.a', '.b', '']) + some(1, 3, step).join(''));
    const noise = below(4) === 0 ? [] : [pick(NOISE)];
    if (below(3) === 0) steps.splice(below(steps.length + 1), noise.length === 0 ? 1 : 0, ...noise);
    paths.add(`.spec${steps.join('')}`);
  }
  return [...paths];
}
