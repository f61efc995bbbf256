/** The parts of a campaign that need no cluster: schedule, shrinking, verdicts and options. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { OWN_FAULTS } from './faults/table';
import { planOf } from './options';
import { describeFailure } from './report';
import { followBacklog } from './run/backlog';
import { judgeRound, type JudgeOptions } from './run/judge';
import { Timeline } from './run/timeline';
import { drawSteps, formatStep, parseSteps, selectChoices } from './schedule';
import { shrink } from './shrink';
import { familiesOf, prefixOf, writeKinds } from './traffic/write-kinds';

const CLUSTER = ['kill-leader', 'split', 'flap', 'delay'].map((name) => ({ name, group: 'links' }));
const ALL = [...OWN_FAULTS, ...CLUSTER];
const draw = (seed: string, count: number, choices = ALL) =>
  drawSteps(seed, choices).take(count).toArray();
const namesOf = (items: readonly { name: string }[]) => items.map(({ name }) => name);

/** A clock whose waits end at once, and move its time. */
function hurriedClock() {
  let nowMs = 0;
  const after = (ms: number, run: () => void) => {
    const timer = setImmediate(() => {
      nowMs += ms;
      run();
    });
    return () => clearImmediate(timer);
  };
  return { monotonicMs: () => nowMs, wallMs: () => nowMs, after };
}

t.test('a seed fixes the schedule, and each pass has every aimed fault', (t) => {
  const aimed = namesOf(OWN_FAULTS.filter(({ group }) => group === 'aimed'));
  const pass = aimed.length + 2;
  t.same(draw('a', 100), draw('a', 100));
  t.notSame(draw('a', 100), draw('b', 100));
  const opening = ['expire-watches', 'hold-writes', 'lose-responses', 'pause-holder'];
  t.same(namesOf(draw('a', 4)).toSorted(), opening);
  const steps = draw('a', 2 * pass + 6);
  for (const half of [steps.slice(0, pass), steps.slice(pass)]) {
    const drawn = namesOf(half).filter((name) => aimed.includes(name));
    t.same(drawn.toSorted(), aimed.toSorted());
  }
  t.equal(new Set(namesOf(steps)).size, aimed.length + 5 + 4, 'the others come in turn');
  t.same(new Set(namesOf(draw('a', 9, CLUSTER.slice(0, 1)))), new Set(['kill-leader']));
  t.end();
});

t.test('a scenario names faults and groups, or leaves them out', (t) => {
  t.same(namesOf(selectChoices(ALL, ['links', '-flap', 'kill-copy'])), [
    'kill-copy',
    'kill-leader',
    'split',
    'delay',
  ]);
  t.same(selectChoices(ALL, ['-aimed', '-copies']), CLUSTER);
  t.throws(() => selectChoices(ALL, ['-splitt']), /"splitt"\. Did you mean "split"\?/);
  t.throws(() => selectChoices(ALL, ['flap', '-links']), /leaves no fault/);
  t.end();
});

t.test('a printed schedule reads back, also without its numbers', (t) => {
  const steps = draw('a', 30);
  t.same(parseSteps(steps.map(formatStep), ALL), steps);
  t.same(parseSteps(['flap', 'split'], ALL).map(formatStep), ['flap:1', 'split:2']);
  t.throws(() => parseSteps(['flap:x'], ALL), /Unknown fault "flap:x"/);
  t.throws(() => parseSteps(['links'], ALL), /Unknown fault "links"/);
  t.end();
});

t.test('shrinking finds the faults that are needed, in few runs', async (t) => {
  const steps = draw('a', 12);
  const rounds = [0, 3, 6, 9].map((from) => steps.slice(from, from + 3));
  const shrinkTo = (needed: number[], isOver = () => false) =>
    shrink({
      rounds,
      isOver,
      fails: (tried) =>
        Promise.resolve(needed.every((n) => tried.some(({ number }) => number === n))),
    });
  t.same(await shrinkTo([12]), { steps: [steps[11]], isReproduced: true, runs: 1 });
  t.match(await shrinkTo([10]), { steps: [steps[9]], runs: 3 });
  t.same((await shrinkTo([2, 11])).steps, [steps[1], steps[10]]);
  t.same(await shrinkTo([99]), { steps, isReproduced: false, runs: 6 });
  t.same(await shrinkTo([12], () => true), { steps, isReproduced: false, runs: 0 });
});

t.test('writes are sorted into kinds by what their keys share', (t) => {
  const keys = ['/jobs/17/state', '/jobs/a4', 'job-7', '/svc/ada'];
  t.same(keys.map(prefixOf), ['/jobs/', '/jobs/', 'job-', '/svc/']);
  const keyOf = (id: number) =>
    id === 50 ? '/rare/1' : [`/jobs/${id}`, '/jobs/total', `/accounts/${id % 4}`][id % 3]!;
  const writes = Array.from({ length: 101 }, (_, id) => {
    const key = keyOf(id);
    const client = 'copy-1';
    const operation = 'put';
    const isBlind = key.startsWith('/jobs/');
    return { id, timeMs: id * 100, client, key, operation, hasWritten: true, isBlind };
  });
  t.same(writeKinds(writes, familiesOf(writes, prefixOf)), [
    { operation: 'put', family: '/accounts/', patienceMs: 1000, risk: 0 },
    { operation: 'put', family: '/jobs/', patienceMs: 1000, risk: 1 },
    { operation: 'put', family: '/jobs/total', patienceMs: 1000, risk: 2 },
    { operation: 'put', family: '/rare/', patienceMs: 6000, risk: 0 },
  ]);
  t.end();
});

function judge(passesAtMs: number, more: Partial<JudgeOptions> = {}) {
  const clock = more.clock ?? hurriedClock();
  return judgeRound({
    cluster: { findings: () => Promise.resolve([]) },
    copies: ['copy-1'],
    allowFindings: [],
    check: () => Promise.resolve(clock.monotonicMs() >= passesAtMs ? undefined : 'not yet'),
    settleMs: 30_000,
    isLeaseLapsing: () => Promise.resolve(false),
    isCatchingUp: () => Promise.resolve(false),
    clock,
    signal: new AbortController().signal,
    ...more,
  });
}

t.test('a check fails only once the copies have had their time', async (t) => {
  t.equal(await judge(29_000), undefined);
  t.same(await judge(32_000), { kind: 'check', message: 'not yet' });
  t.match(await judge(1, { settleMs: 0 }), { kind: 'check' });
  const isCatchingUp = () => Promise.resolve(true);
  t.equal(await judge(120_000, { isCatchingUp }), undefined, 'a backlog adds time');
  t.match(await judge(135_000, { isCatchingUp }), { kind: 'check' });
  const isLeaseLapsing = (sinceMs: number) => Promise.resolve(sinceMs < 60_000);
  t.equal(await judge(65_000, { isLeaseLapsing }), undefined, 'an abandoned lease adds its time');
  t.match(await judge(75_000, { isLeaseLapsing }), { kind: 'check' });
});

t.test('only a copy that writes further keys is working off a backlog', async (t) => {
  const log: object[] = [];
  const side = {
    position: () => Promise.resolve(log.length),
    requests: (after: number) => Promise.resolve(log.slice(after)),
    holders: () => Promise.resolve([{ isOwnKey: (key: string) => key.startsWith('/lock/') }]),
  };
  const isCatchingUp = followBacklog([side as never], ['copy-1']);
  const after = (key: string, client = 'copy-1') => {
    log.push({ id: log.length + 1, client, key, hasWritten: true });
    return isCatchingUp();
  };
  t.notOk(await after('/before'));
  t.ok(await after('/jobs/1'));
  t.notOk(await after('/jobs/1'));
  t.notOk(await after('/lock/7'));
  t.notOk(await after('/jobs/2', 'test'));
  t.ok(await after('/jobs/2'));
});

t.test('a check that ends only at its signal has not passed', async (t) => {
  const check = (signal: AbortSignal) => once(signal, 'abort').then(() => undefined);
  t.match(await judge(0, { check }), { kind: 'check', message: /did not end within 90000 ms/ });
});

t.test('a finding fails a round if it is about a copy, and not allowed', async (t) => {
  const finding = {
    kind: 'watch-gap',
    client: 'copy-1',
    message: 'M',
    evidence: ['E'],
    remedy: 'R',
  };
  const judgeWith = (found: object, more = {}) =>
    judge(0, { cluster: { findings: () => Promise.resolve([found as never]) }, ...more });
  t.same(await judgeWith(finding), { kind: 'watch-gap', message: 'M\n  E\nR' });
  t.equal(await judgeWith(finding, { allowFindings: ['watch-gap'] }), undefined);
  t.equal(await judgeWith({ ...finding, client: 'test' }), undefined);
  const ofApi = { kind: 'retry-without-pause', clients: [{ user: 'copy-1' }], evidence: [] };
  t.match(await judgeWith(ofApi), { kind: 'retry-without-pause' });
  t.equal(await judgeWith({ ...ofApi, kind: 'hot-loop' }), undefined);
});

t.test("a report shows a program's output as text, and only a little of it", (t) => {
  const written: string[] = [];
  const timeline = new Timeline({ clock: hurriedClock(), write: (line) => written.push(line) });
  timeline.event('fault', 'earlier');
  timeline.nextRound();
  timeline.event('fault', 'split:1');
  for (let line = 0; line < 1000; line++) timeline.output('copy-1', `\x1b[2J${'x'.repeat(500)}`);
  const failure = { kind: 'check', message: '\x1b[2J', afterMs: 0, timeline: timeline.lastRound };
  const text = describeFailure('s', failure, 1);
  t.match(text, /split:1\n.*copy-1 +\| \\u001b\[2Jxxx/);
  t.notMatch(text, /earlier|\p{Cc}\[/u);
  t.match(text, '… 992 more in timeline.log');
  t.ok(text.length < 2500);
  t.equal(written.length, 1002);
  t.end();
});

t.test('options that would test nothing, or something else, are rejected', (t) => {
  const rejected = [
    [{ command: 'node a.js' }, /"command" must be an array of a program/],
    [{ check: './check.sh' }, /"check" must be a function, or an array/],
    [{ seed: '../x' }, /"seed" must be/],
    [{ replay: [] }, /"replay" must be a non-empty array/],
    [{ copies: 0 }, /"copies" must be/],
    [{ allowFindings: ['watch-gaps'] }, /Did you mean "watch-gap"/],
    [{ replay: ['flap'], scenario: ['aimed'] }, /either "replay" or "scenario"/],
    [{ cluster: { dataDir: 'prod' } }, /starts a new cluster/],
    [{ cluster: { enableFaults: false } }, /with faults enabled/],
    [{ cluster: { apiservers: 2 } }, /must be 0 or 1/],
  ] as const;
  for (const [options, message] of rejected) {
    t.throws(() => planOf({ command: ['a'], ...(options as object) }), message);
  }
  t.match(planOf({ command: ['a'], copies: 32, cluster: { apiservers: 0 } }), { minutes: 2 });
  t.end();
});

t.test('the manual quotes the example as it is', (t) => {
  const read = (path: string) => readFileSync(join(packageRoot(), path), 'utf8');
  const example = ['payouts.mjs', 'payouts.test.mjs'].map((f) => read(`examples/campaign/${f}`));
  const blocks = [...read('docs/fault-tests.md').matchAll(/^```mjs\n([^]*?)^```/gm)];
  t.equal(blocks.length, 4);
  for (const [, code = ''] of blocks) t.ok(example.join().includes(code), code.slice(0, 40));
  t.end();
});
