/** User-supplied patterns match as in re2js, and searches that would take too long are aborted. */
import { array, assert, constantFrom, property } from 'fast-check';
import { RE2JS } from 're2js';
import t from 'tap';
import { patternSize } from './pattern-size';
import {
  compilePattern,
  limitedSteps,
  patternProblem,
  StepsExceeded,
  type CompiledPattern,
} from './re2';

const hash = (i: number): number => Math.imul(i ^ (i >>> 15), 0x85ebca6b) >>> 13;
const free = (): void => undefined;

/** Most of what RE2 knows; about a third of the expressions are valid. */
const part = constantFrom(
  'a',
  'b',
  '.',
  ' ',
  '\\w',
  '\\W',
  '\\b',
  '\\B',
  '^',
  '$',
  '\\A',
  '\\z',
  '(?m)',
  '(?i)',
  '(?s)',
  '[ab]',
  '[^a]',
  '[[:word:]b]',
  '\\pL',
  '\\x{61}',
  '\\Qa+\\E',
  'é',
  '😀',
  '\n',
  '|',
  '(',
  '(?:',
  ')',
  ')*',
  ')+',
  ')?',
  '*',
  '+',
  '?',
  '*?',
  '+?',
  '??',
  '{2}',
  '{0,3}',
  '.{1,4}',
  '[ab]{0,2}',
  'k',
  'σ',
  '[à-ê]',
  '{1,}',
  '){2,4}',
);
const expression = array(part, { maxLength: 12 }).map((parts) => parts.join(''));
const character = constantFrom(...Array.from('aaabbA _\n+éÉëK\u212a\u212bΣςτ一😀😁'));
const text = array(character, { maxLength: 12 }).map((parts) => parts.join(''));

t.test('patterns match and find what re2js does, and their size is known in advance', (t) => {
  let compared = 0;
  assert(
    property(expression, text, (pattern, text) => {
      const compiled = compilePattern(pattern, free);
      if (compiled.kind === 'invalid') return true;
      compared++;
      const peer = RE2JS.compile(pattern);
      const found = (peer.re2().findAll(text, -1) as string[] | null) ?? [];
      return (
        compiled.matches(text, free) === peer.test(text) &&
        compiled.find(text, Infinity, free).join('|') === found.join('|') &&
        peer.programSize() <= 2 * patternSize(pattern) + 3
      );
    }),
    { numRuns: 5000 },
  );
  t.ok(compared > 500, `${String(compared)} valid expressions`);
  t.end();
});

t.test('the check of a pattern gives the verdict of its compilation', (t) => {
  const agrees = (pattern: string): boolean => {
    const problem = patternProblem(pattern);
    const compiled = compilePattern(pattern, free);
    return problem === (compiled.kind === 'invalid' ? compiled.message : undefined);
  };
  assert(property(expression, agrees), { numRuns: 2000 });
  t.ok(['(a{100}){99}', 'a{1000}'.repeat(11)].every(agrees));
  t.end();
});

t.test('a budget checks thousands of patterns, and a repeated one for nothing', (t) => {
  const check = (name: string, count: number, spend = limitedSteps(10_000_000)): void => {
    for (let i = 0; i < count; i++) patternProblem(`^${name}${i}-[a-z0-9]{1,253}$`, spend);
  };
  t.doesNotThrow(() => check('a', 2_000));
  t.doesNotThrow(() => check('a', 2_000, limitedSteps(0)));
  t.throws(() => check('b', 4_000), StepsExceeded);
  t.end();
});

t.test('a typical pattern scans 3 MB of text, and one that needs minutes is aborted', (t) => {
  const length = 3 << 20;
  const random = Array.from({ length }, (_, i) => 'ab'[hash(i) & 1]).join('');
  const isMatch = (pattern: string, text: string): boolean =>
    compiledOf(pattern).matches(text, limitedSteps(10_000_000));
  t.equal(isMatch('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$', random), true);
  t.equal(isMatch('^([a-z]+)+$', `${random}!`), false);
  t.equal(isMatch('(x+x+)+y', 'x'.repeat(length)), false);
  for (const pattern of [
    '(a|b)*a(a|b){200}c',
    '(a|b)*a(a|b){12}c.{900}d',
    '(.?){900}c(.?){900}d',
  ]) {
    t.throws(() => isMatch(pattern, `${random}c${random}`), StepsExceeded, pattern);
  }
  const finder = compilePattern('a+b|a', free);
  t.throws(
    () => finder.kind === 'compiled' && finder.find('a'.repeat(length), 1e9, limitedSteps(1e7)),
    StepsExceeded,
    'each search goes to the end of the text',
  );
  t.end();
});

/** Texts that the pattern of a test accepts, with `length` of the characters each. */
function textsOf(characters: readonly string[], count: number, length: number): string[] {
  const at = (i: number): string => characters[hash(i) % characters.length] ?? '';
  return Array.from({ length: count }, (_, text) =>
    Array.from({ length }, (_, i) => at(text * length + i)).join(''),
  );
}

const rangeOf = (first: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => String.fromCodePoint(first + i));

function compiledOf(pattern: string): CompiledPattern & { readonly kind: 'compiled' } {
  const compiled = compilePattern(pattern, free);
  if (compiled.kind === 'invalid') throw new Error(compiled.message);
  return compiled;
}

t.test('a plain pattern accepts a full body of any script within the budget', (t) => {
  const letters = [...rangeOf(0x41, 26), ...rangeOf(0x61, 26)];
  const chinese = rangeOf(0x4e00, 20_000);
  const bodyOf = (characters: readonly string[], rounds: number): string[] =>
    Array<string[]>(rounds)
      .fill(textsOf(characters, 50, 1000))
      .flat();
  const bodies = {
    long: bodyOf(letters, 60),
    chinese: bodyOf(chinese, 20),
    mixed: bodyOf([...letters, ...rangeOf(0x430, 32), ...rangeOf(0x20000, 30)], 30),
    short: Array<string>(750_000).fill('a'),
  };
  for (const pattern of [
    '^.{1,1000}$',
    '^[\\p{L}\\p{N} ]{1,1000}$',
    '\\S{1,1000}$',
    '(?i)^[^é]+$',
  ]) {
    const { matches } = compiledOf(pattern);
    for (const [name, texts] of Object.entries(bodies)) {
      const spend = limitedSteps(2_000_000);
      const isAccepted = texts.every((text) => matches(text, spend));
      t.ok(isAccepted, `${pattern}: ${name}`);
    }
  }
  t.end();
});

t.test('a pattern with more states than the cache holds still gives the right verdicts', (t) => {
  const pattern = '^.{1,400}/.{1,400}$';
  const { matches } = compiledOf(pattern);
  const peer = new RegExp(pattern, 'u');
  const texts = textsOf([...Array<string>(300).fill('a'), '/', '😀'], 500, 600);
  const spend = limitedSteps(10_000_000);
  const verdicts = texts.map((text) => matches(text, spend));
  t.same(new Set(verdicts), new Set([true, false]));
  t.ok(texts.every((text, i) => peer.test(text) === verdicts[i]));
  t.end();
});

t.test('characters are told apart by case folding, and by hundreds of sets', (t) => {
  const isMatch = (pattern: string, texts: string): boolean[] =>
    Array.from(texts, (text) => compiledOf(pattern).matches(text, free));
  t.same(isMatch('(?i)^k$', '\u2129\u212a\u212bKl'), [false, true, false, true, false]);
  t.same(isMatch('(?i)^σ$', 'ΡΣΤρςτ'), [false, true, false, false, true, false]);
  const words = rangeOf(0x4e00, 300).map((character) => `${character}!`);
  const { matches } = compiledOf(`^(${words.join('|')})$`);
  t.ok(words.every((word) => matches(word, free)));
  t.notOk(['\u4dff!', '\u4f2c!', '一?'].some((word) => matches(word, free)));
  t.end();
});

t.test('a Unicode class is charged where it is written, not where it is repeated', (t) => {
  const many = Array.from({ length: 7000 }, (_, i) => `[\\pL${i}]`).join('');
  t.throws(() => compilePattern(many, limitedSteps(10_000_000)), StepsExceeded);
  t.throws(() => patternProblem(many, limitedSteps(10_000_000)), StepsExceeded);
  t.equal(compilePattern('^[\\pL\\pZ\\pN_]{0,1000}$', limitedSteps(200_000)).kind, 'compiled');
  t.end();
});

t.test('sorting new characters into classes is charged, once', (t) => {
  const all = rangeOf(0x20000, 4_000);
  const scattered = all.filter((_, i) => i % 2 === 0).join('');
  const { matches } = compiledOf(`[${scattered}]${rangeOf(0x4e00, 250).join('')}`);
  const text = all.join('');
  t.throws(() => matches(text, limitedSteps(100_000)), StepsExceeded);
  t.notOk(matches(text, limitedSteps(3_000_000)));
  t.notOk(matches(text, limitedSteps(100_000)));
  t.end();
});

t.test('an anchored search ends at the first character that fails it', (t) => {
  t.notOk(compiledOf('(^[0-9]+)$').matches('a'.repeat(100_000), limitedSteps(100)));
  t.end();
});

t.test('a pattern that would be huge is rejected before it is compiled', (t) => {
  for (const pattern of [
    '(?:ab?cd?ef?){1000}',
    '((a{10}){10}b?){100}',
    '(?:ab?cd?ef?)(?m){1000}',
    '(?:ab?cd?ef?)*\\Q\\E{1000}',
    `[${'a'.repeat(20_000)}`,
    '[['.repeat(500_000),
    '\\Q('.repeat(500_000),
    `(?:\\p{${'('.repeat(1_000_000)}`,
    'a'.repeat(20_000),
  ]) {
    const compiled = compilePattern(pattern, limitedSteps(1_000_000));
    t.equal(compiled.kind, 'invalid', pattern.slice(0, 30));
  }
  t.end();
});
