/** How `keelson cluster-test` fails before any fault is injected. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { keelson } from '../../../cluster-test/launch/process-cluster';
import { replayCommand } from './campaign';
import { runClusterTestCommand, runPowerCutsCommand } from './cluster-test';

t.test('a run that cannot start says why, and ends; what was there before stays', async (t) => {
  const directory = t.testdir();
  mkdirSync(join(directory, 'photos'));
  const { stderr } = process;
  const exit = process.exit.bind(process);
  const write = stderr.write.bind(stderr);
  t.teardown(() => {
    process.exit = exit;
    stderr.write = write;
    // It was the run's.
    process.exitCode = undefined;
  });
  const exits: unknown[] = [];
  process.exit = ((code) => exits.push(code)) as typeof exit;
  let said = '';
  stderr.write = (text: unknown) => {
    said += String(text);
    return true;
  };
  await runClusterTestCommand({
    seed: 'photos',
    directory,
    minutes: 1,
    load: 100,
    scenario: 'kill-leader',
    replicas: 3,
    apiservers: 0,
    profile: 'none' as 'up',
  });
  t.match(said, /^keelson: Replica failed to start: exit code 1/);
  t.same(exits, [1]);
  t.ok(existsSync(join(directory, 'photos')));
});

t.test('a single replica is not tested with faults that need peers', async (t) => {
  const flags = {
    replicas: 1,
    scenario: 'split,rot-log,join-beside-rot',
    apiservers: 1,
    minutes: 1,
    load: 100,
    profile: 'up',
    directory: '',
  } as const;
  const refusal = { message: /^--replicas must be 3, 5 or 7/ };
  await t.rejects(runClusterTestCommand(flags), refusal);
  await t.rejects(runClusterTestCommand({ ...flags, scenario: 'chores,join-beside-rot' }), refusal);
});

t.test('a campaign that would test nothing, or another build, is rejected', async (t) => {
  const flags = {
    replicas: 3,
    apiservers: 1,
    minutes: 1,
    load: 100,
    profile: 'up',
    directory: '',
  } as const;
  for (const scenario of ['etcd,swep', 'startRaftNode,sweep', 'install']) {
    await t.rejects(runPowerCutsCommand({ ...flags, scenario }, 1, [1]), /No subject and phase/);
  }
  const build = t.testdir();
  await t.rejects(runPowerCutsCommand({ ...flags, build }, 1, [1]), /not a built keelson package/);
  await t.rejects(runClusterTestCommand({ ...flags, build }), /require --power-cuts/);
});

t.test('flags of the other form, and an empty check, are rejected', async (t) => {
  const rows = [
    [['--check', 'true'], 1, /'--check' requires a command/],
    [['--load', './load.sh'], 1, /--load must be a percentage/],
    [['--workload', 'leases', '--', 'true'], 1, /'--workload' cannot be used with a command/],
    [['--check', ' ', '--', 'true'], 2, /--check is empty/],
  ] as const;
  for (const [flags, exitCode, stderr] of rows) {
    t.match(await keelson(['cluster-test', ...flags]), { exitCode, stderr });
  }
});

t.test('the command for a replay keeps the other flags, and quotes them', (t) => {
  const options = ['--minutes', '5', '--seed=a', '--check', 'test $(x) = 1', '--no-tls', '--'];
  t.equal(
    replayCommand(options, ['./a b', '--seed'], 'a', [{ name: 'flap', number: 7 }]),
    "keelson cluster-test --seed a --replay flap:7 --check 'test $(x) = 1' --no-tls -- './a b' --seed",
  );
  t.end();
});
