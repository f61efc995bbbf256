/** Extra fields, typos and other spellings of a value. */
import t from 'tap';
import { STRING } from './check-fields';
import { essential, FLAG, readExactFields, readFields, TIMEOUT } from './read-fields';
import { isTypoOf } from './typos';

const RULES = { owner: essential(STRING, 'user'), verbose: FLAG, timeoutMs: TIMEOUT };
const read = (given: unknown) => readFields<unknown>('call', given, RULES, ['dryRun']);

t.test('a typo is at most one edit', (t) => {
  for (const name of ['Start', 'strat', 'stat', 'starts', 'tart', 'stort', 'start_', 'statr']) {
    t.ok(isTypoOf(name, 'start'), name);
  }
  for (const name of ['state', 'sta', 'started', 'stop', ''])
    t.notOk(isTypoOf(name, 'start'), name);
  t.end();
});

t.test('an extra field is dropped, with one warning', (t) => {
  const warnings = t.capture(process, 'emitWarning');
  t.strictSame(read({ owner: 'a', owners: 'b', user: 'c', expected: 200 }), { owner: 'a' });
  t.strictSame(read({ verbos: true }), {});
  t.strictSame(read({ verbos: true, dryRun: undefined }), {});
  t.strictSame(read({ owners: ['a', 'b'] }), {}, 'no value of the option');
  t.strictSame(
    warnings.args().map(([message]) => message),
    ['owners', 'user', 'expected', 'verbos'].map(
      (name) => `call: unknown option "${name}" is ignored. Available: owner, verbose, timeoutMs.`,
    ),
  );
  t.end();
});

t.test('a field that would change the call is rejected', (t) => {
  for (const name of ['onwer', 'user', 'dryRun']) {
    t.throws(() => read({ [name]: 'a' }), { name: 'TypeError', message: `option "${name}"` });
  }
  t.throws(() => readExactFields<unknown>('call', { expected: 200 }, RULES), /"expected"/);
  for (const given of [1, 'a', true, ['a'], Promise.resolve({}), AbortSignal.abort()]) {
    t.throws(() => read(given), /expected an object of options/);
  }
  t.end();
});

t.test('a value is converted if its meaning is clear', (t) => {
  t.strictSame(read({ owner: null, verbose: 1, timeoutMs: '50' }), {
    verbose: true,
    timeoutMs: 50,
  });
  t.strictSame(read({ verbose: '' }), { verbose: false });
  t.strictSame([null, false, []].map(read), [{}, {}, {}]);
  t.throws(() => read({ verbose: 'false' }), /"verbose" must be true or false/);
  t.throws(() => read({ timeoutMs: '5s' }), /"timeoutMs" must be a number/);
  t.end();
});
