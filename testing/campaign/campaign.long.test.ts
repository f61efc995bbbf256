/**
 * Goal: a campaign finds a bug through the store and through the API, passes the fixed program,
 * never passes without having tested, and leaves no process.
 * Method: real copies on single replicas. Replays keep the runs short.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { isAlive, KEELSON, keelson } from '../../cluster-test/launch/process-cluster';
import { runCampaign, type CampaignContext, type CampaignResult } from '../index';
import { OWN_FAULTS } from './faults/table';

const program = (name: string, mode: string) => [
  process.execPath,
  builtPath(`testing/campaign/test-support/${name}-operator.ts`),
  mode,
];
const STORE = { replicas: 1, apiservers: 0 } as const;

function printed(directory: string, word: string): string[] {
  return readdirSync(directory)
    .filter((name) => name.startsWith('copy-'))
    .flatMap((name) => readFileSync(join(directory, name), 'utf8').split('\n'))
    .filter((line) => line.startsWith(`${word} `))
    .map((line) => line.slice(word.length + 1));
}

function noValueTwice({ directory }: { directory: string }): void {
  const values = printed(directory, 'stored');
  assert.equal(new Set(values).size, values.length, 'A value was stored twice');
}

const failureOf = (campaign: Promise<unknown>) =>
  campaign.then(
    () => assert.fail('The campaign passed'),
    (error: unknown) => error as Error & { result: CampaignResult },
  );

t.test('the command finds a missing fence without a check, and shrinks it', async (t) => {
  const directory = t.testdir();
  const flags = ['--replicas=1', '--apiservers', '0', '--directory', directory];
  const first = ['--seed', 's', '--scenario', 'pause-holder,reset-copy'];
  const command = program('store', 'unfenced');
  const run = await keelson(['cluster-test', ...first, ...flags, '--', ...command], 240_000);
  t.equal(run.exitCode, 1, run.stderr);
  t.match(
    run.stdout,
    /Found write-without-lock after .* with the seed s:\n {2}.*copy-\d.*\/counter/,
  );
  t.match(run.stdout, /ended its lease early/);
  const [, step] =
    /Shrunk \d+ faults? to 1 in \d+ runs?: (pause-holder:\d+)/.exec(run.stdout) ?? [];
  const replay = ['keelson cluster-test --seed s --replay', step, ...flags, '--', ...command];
  t.match(run.stdout, `${replay.join(' ')}\nReal processes do not replay exactly`);
  const logs = join(directory, readdirSync(directory)[0]!, 'run');
  t.match(readFileSync(join(logs, 'timeline.log'), 'utf8'), /replica-1 leads[^]*\| stored/);
  t.ok(existsSync(join(logs, 'cluster', 'replica-1.log')));
  t.same(printed(logs, 'pid').map(Number).filter(isAlive), []);
});

t.test('the fenced program passes every fault of the copies', async (t) => {
  const directory = join(t.testdir(), 'logs');
  const names = OWN_FAULTS.map(({ name }) => name);
  const replay = [...names.filter((name) => name !== 'outlast-lease'), 'kill-leader'];
  const command = program('store', 'fenced');
  const result = await runCampaign({
    command,
    check: noValueTwice,
    cluster: STORE,
    seed: 's',
    replay,
    directory,
  });
  const played = result.faults.map((step) => step.split(':')[0]);
  t.same(played, replay, 'each has taken effect');
  t.notOk(existsSync(directory));
});

t.test('a check finds what a client of the API misses while its watch is away', async (t) => {
  let value = 0;
  const source = () => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'source' },
    data: { value: String(++value) },
  });
  const options = {
    copies: 2,
    cluster: { replicas: 1 },
    seed: 's',
    directory: t.testdir(),
    setup: ({ cluster }: CampaignContext) => cluster.apply(source()),
    load: ({ cluster }: CampaignContext) => cluster.apply(source()),
    check: async ({ cluster }: CampaignContext) => {
      for (const name of ['copy-1', 'copy-2']) {
        const copy = await cluster.get({ resource: 'configmaps', name });
        assert.deepEqual(copy['data'], { value: String(value) }, `${name} is stale`);
      }
    },
  } as const;
  const replay = ['expire-watches:1'];
  const command = program('api', 'forgetful');
  const { result } = await failureOf(runCampaign({ ...options, command, replay, settleMs: 3000 }));
  t.match(result.failure, { kind: 'check', message: /copy-1 is stale/, replay });

  const all = [...replay, 'close-watches:2', 'hold-writes:3', 'lose-responses:4'];
  const passed = await runCampaign({ ...options, command: program('api', 'sound'), replay: all });
  t.same(passed.faults, all);
});

t.test('a check finds a registration that is not made again after its lease', async (t) => {
  const campaign = runCampaign({
    command: program('store', 'registered'),
    copies: 1,
    check: async ({ store }) => (await store.count({ prefix: '/members/' })).count === 1,
    settleMs: 1000,
    cluster: STORE,
    replay: ['outlast-lease'],
    directory: t.testdir(),
  });
  t.match((await failureOf(campaign)).message, /^The check failed after .* and 1 fault/);
});

t.test('a campaign that cannot test says why', async (t) => {
  const options = { cluster: STORE, copies: 1, directory: t.testdir(), minutes: 0.02 };
  const command = program('store', 'fenced');
  const put = `set -e; '${process.execPath}' '${KEELSON}' kv put a b`;
  const rows = [
    [{ command: ['no-such-program'] }, /Cannot run "no-such-program": command not found/],
    [{ command: ['sh', '-c', 'echo oops; exit 3'] }, /code 3 before its first request:\noops/],
    // The command finds the run's cluster, and not that of the folder.
    [{ command, setup: ['sh', '-c', `${put}; printf '\\033'; false`] }, /failed:\n.+\n\\u001b/],
    [{ command, load: ['sh', '-c', 'sleep 4; false'] }, /The load fails without faults/],
    [{ command, load: () => Promise.reject(new Error('typo')) }, /without faults:\ntypo/],
    [
      { command: program('store', 'idle'), scenario: ['hold-writes', 'lag-watches'] },
      /No fault took effect/,
    ],
    [{ command, replay: ['reset-copy', 'outlast-lease'] }, /Only reset-copy:1 took effect/],
    [{ command: program('store', 'crash') }, /All copies crash without faults[^]*Boom/],
    [{ command, replay: ['split'] }, /Cannot inject split: .*replicas/],
  ] as const;
  for (const [more, message] of rows) {
    await t.rejects(runCampaign({ ...options, ...more }), message);
  }
  const error = await failureOf(
    runCampaign({ ...options, command, check: () => false, settleMs: 0 }),
  );
  t.match(error.message, /^The check failed after .* without any fault/);
});

t.test('an interruption ends a paused copy too', async (t) => {
  const directory = t.testdir();
  const stop = new AbortController();
  const campaign = runCampaign({
    command: program('store', 'fenced'),
    cluster: STORE,
    replay: ['pause-copy'],
    directory,
    signal: stop.signal,
    log: (line) => line.includes('pausing') && stop.abort(new Error('enough')),
  });
  await t.rejects(campaign, /enough/);
  const pids = printed(join(directory, readdirSync(directory)[0]!, 'run'), 'pid').map(Number);
  t.equal(pids.length, 3);
  t.same(pids.filter(isAlive), []);
});
