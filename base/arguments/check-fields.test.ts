/** The check of options, and the name that it proposes for an unknown one. */
import t from 'tap';
import { BOOLEAN, checkFields, DURATION, rejectExtra, STRING } from './check-fields';
import { isTypoOf, misspelledName, nearestName } from './typos';

const RULES = { owner: STRING, verbose: BOOLEAN, timeoutMs: DURATION };
const check = (given: unknown) => checkFields<unknown>('call', given, RULES);

t.test('a typo is at most one edit', (t) => {
  for (const name of ['Start', 'strat', 'stat', 'starts', 'tart', 'stort', 'start_', 'statr']) {
    t.ok(isTypoOf(name, 'start'), name);
  }
  for (const name of ['state', 'sta', 'started', 'stop', ''])
    t.notOk(isTypoOf(name, 'start'), name);
  t.end();
});

t.test('a known name misspells no other, and another case is nearer than an edit', (t) => {
  const known = ['watch', 'patch', 'key', 'keys'];
  for (const name of known) t.equal(misspelledName(name, known), undefined, name);
  for (const name of known) t.equal(misspelledName(name.toUpperCase(), known), name);
  t.equal(misspelledName('pacth', known), 'patch');
  t.equal(nearestName('Keys', known), 'keys');
  const rules = Object.fromEntries(known.map((name) => [name, BOOLEAN]));
  const all = Object.fromEntries(known.map((name) => [name, true]));
  t.strictSame(checkFields<unknown>('call', all, rules), all);
  t.end();
});

t.test('the nearest name is a misspelled one, or else one that shares a whole name', (t) => {
  const known = ['minModRevision', 'startRevision', 'ttlSeconds', 'keys', 'key', 'id'];
  for (const [given, nearest] of [
    ['start_revison', 'startRevision'],
    ['revision', 'startRevision'],
    ['ttl', 'ttlSeconds'],
    ['withKeys', 'keys'],
    ['on', undefined],
    ['width', undefined],
  ] as const) {
    t.equal(nearestName(given, known), nearest, given);
  }
  t.end();
});

t.test('an unknown option is an error that lists the known ones', (t) => {
  const available = 'Available: owner, verbose, timeoutMs.';
  t.throws(() => check({ onwer: 'a' }), {
    message: `call: unknown option "onwer". Did you mean "owner"? ${available}`,
  });
  t.throws(() => check({ dryRun: undefined }), {
    message: `call: unknown option "dryRun". ${available}`,
  });
  t.end();
});

t.test('no value is converted', (t) => {
  for (const given of [{ owner: null }, { verbose: 1 }, { verbose: 'yes' }, { timeoutMs: '50' }]) {
    t.throws(() => check(given), { name: 'TypeError', message: /must be/ });
  }
  for (const given of [null, false, 1, [], Promise.resolve({}), new AbortController()]) {
    t.throws(() => check(given), /expected an object of options/);
  }
  t.end();
});

t.test('the result has the options that are set, also inherited ones', (t) => {
  t.strictSame(check({ owner: undefined, verbose: false }), { verbose: false });
  t.strictSame(check(Object.create({ owner: 'a' })), { owner: 'a' });
  t.end();
});

t.test('an extra argument is an error, unless it is undefined', (t) => {
  t.throws(() => rejectExtra('heal', ['a'], 'Omit it.'), "heal: unexpected argument 'a'. Omit it.");
  t.doesNotThrow(() => rejectExtra('heal', [undefined], 'Omit it.'));
  t.end();
});
