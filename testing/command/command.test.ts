/** Starts real processes, and checks in the process table that none is left. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { pollUntil } from '../../base/test-support/wait';
import { findProcess } from './process-table';
import { startCommand, type CommandOptions, type RunningCommand } from './start-command';

const isAlive = (pid: number) => findProcess(pid) !== undefined;

/** Runs a script until it has printed a line of process ids. */
async function started(script: string, options: CommandOptions = {}) {
  let command: RunningCommand | undefined;
  const line = await new Promise<string>((onOutput, reject) => {
    startCommand(['sh', '-c', script], { ...options, onOutput }).then((c) => (command = c), reject);
  });
  return { command: command as RunningCommand, pids: line.trim().split(' ').map(Number) };
}

void t.test('the exit code is that of the command, or 128 plus the signal', async (t) => {
  const failing = await startCommand(['sh', '-c', 'exit $CODE'], { env: { CODE: '3' } });
  t.same(await failing.exited, { code: 3 });
  t.same(await failing.stop(), { wasKilled: false });
  const { command } = await started('echo $$; exec sleep 60');
  command.signal('SIGINT');
  t.same(await command.exited, { code: 130, signal: 'SIGINT' });
  await command.kill();
});

void t.test('a command that cannot start is an error that says why', async (t) => {
  const cwd = t.testdir({ plain: 'echo' });
  await t.rejects(startCommand(['keelson-absent']), { exitCode: 127, message: /not found\.$/ });
  await t.rejects(startCommand(['pytest -q']), { exitCode: 127, message: /use sh -c/ });
  await t.rejects(startCommand(['']), { exitCode: 127, message: /empty/ });
  await t.rejects(startCommand(['./plain'], { cwd }), { exitCode: 126, message: /executable/ });
  await t.rejects(startCommand(['sh'], { cwd: join(cwd, 'x') }), { message: /directory/ });
});

for (const sharesTerminal of [false, true]) {
  void t.test(`stop ends descendants that ignore SIGTERM (${sharesTerminal})`, async (t) => {
    const script = 'trap "" TERM; env -i sleep 60 & echo $$ $!; wait';
    const { command, pids } = await started(script, { sharesTerminal });
    t.same(pids.map(isAlive), [true, true]);
    t.same(await command.stop(30), { wasKilled: true });
    t.same(pids.map(isAlive), [false, false]);
  });
}

const skip = process.platform !== 'linux' && 'needs Linux';

void t.test('stop ends a daemon of its command, and no other process', { skip }, async (t) => {
  const { command, pids } = await started(`setsid sh -c 'echo $$; exec sleep 60' &`);
  const other = await started('echo $$; exec sleep 60');
  await command.exited;
  t.same(pids.map(isAlive), [true]);
  t.same(await command.stop(), { wasKilled: false });
  t.same([...pids, ...other.pids].map(isAlive), [false, true]);
  await other.command.kill();
});

void t.test('the processes and the directory go when the owner is killed', async (t) => {
  const temporaryDirectory = join(t.testdir({ data: {} }), 'data');
  const script = `require(process.argv[1]).startCommand(
    ['sh', '-c', 'sleep 60 & echo $$ $!; wait'],
    { temporaryDirectory: process.argv[2], onOutput: (text) => console.log(text) })`;
  const module = builtPath('testing/command/start-command.ts');
  const owner = spawn(process.execPath, ['-e', script, module, temporaryDirectory]);
  const pids = String(await once(owner.stdout, 'data'))
    .trim()
    .split(' ')
    .map(Number);
  t.same(pids.map(isAlive), [true, true]);
  owner.kill('SIGKILL');
  await pollUntil(() => !existsSync(temporaryDirectory));
  t.same(pids.map(isAlive), [false, false]);
});
