/**
 * The supervisor with small children of its own: what it says, when it restarts, that it leaves
 * no process behind. The last tests run it in a process of its own and kill that.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import type { Clock } from '../../base/ports/clock';
import { ManualClock } from '../../base/test-support/manual-clock';
import { sourceOf, withTimeout } from '../../base/test-support/wait';
import { REMOVED_EXIT_CODE } from './child-channel';
import type { ChildEvents, ChildSpec, RunningChild } from './child-process';
import { Supervisor } from './supervisor';
import type { SupervisedProcess } from '../../setup/connect/up-file';

const requireCompiled = (name: string): string =>
  `require(${JSON.stringify(builtPath(`${name}.ts`))})`;

/** A child that opens the real channel; `body` is what it does with it. */
function childScript(t: Test, body: string): { readonly directory: string; readonly path: string } {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-child-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'child.js');
  writeFileSync(
    path,
    `const channel = ${requireCompiled('supervisor/children/child-channel')}.openChildChannel();
     const keep = setInterval(() => undefined, 1000);
     channel.stop.addEventListener('abort', () => process.exit(0));
     ${body}`,
  );
  return { directory, path };
}

function specOf(
  script: { readonly directory: string; readonly path: string },
  name = 'replica-1',
): ChildSpec {
  return {
    name,
    role: 'replica',
    args: () => [script.path],
    env: {},
    logFile: join(script.directory, `${name}.log`),
  };
}

/** A supervisor whose lines and changes a test can wait for. */
class Watched {
  readonly lines: string[] = [];
  readonly supervisor: Supervisor;
  #waiters: (() => void)[] = [];

  constructor(options: {
    readonly restart: boolean;
    readonly clock?: Clock;
    readonly start?: (spec: ChildSpec, events: ChildEvents) => RunningChild;
  }) {
    this.supervisor = new Supervisor({
      clock: options.clock ?? new RealClock(),
      restart: options.restart,
      say: (line) => {
        this.lines.push(line);
        this.#wake();
      },
      onChange: () => this.#wake(),
      backoff: { firstMs: 10, maxMs: 80, stableMs: 60_000 },
      ...(options.start === undefined ? {} : { start: options.start }),
    });
  }

  async until(condition: () => boolean): Promise<void> {
    const what = (): string => `${sourceOf(condition)}; it said: ${this.lines.join('\n')}`;
    while (!condition())
      await withTimeout(new Promise<void>((wake) => this.#waiters.push(wake)), what);
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}

const READY = `channel.tell({ kind: 'ready', addresses: ['127.0.0.1:' + process.pid] });`;

t.test('a child that dies is restarted at once, which is said in one line', async (t) => {
  const watched = new Watched({ restart: true });
  const { supervisor } = watched;
  t.same(await supervisor.start(specOf(childScript(t, READY)), ['first']), {});
  const [first] = supervisor.processes as [SupervisedProcess];
  t.same(first.addresses, [`127.0.0.1:${first.pid}`], 'its own word replaces the plan');
  process.kill(first.pid, 'SIGKILL');
  await watched.until(
    () =>
      (supervisor.processes[0]?.pid ?? first.pid) !== first.pid && supervisor.isReady('replica-1'),
  );
  t.same(watched.lines, [
    `replica-1 (process ${first.pid}) exited, killed by SIGKILL; restarting it`,
    'replica-1 is running again',
  ]);
  await supervisor.stop('replica', 30_000);
  t.same(supervisor.processes, []);
});

t.test('a child that cannot start is reported with its own last message', async (t) => {
  const cases = [
    [
      `channel.tell({ kind: 'failed', message: 'the port is taken' }); process.on('disconnect', () => undefined); setTimeout(() => process.exit(1), 50);`,
      /exit code 1: the port is taken$/,
    ],
    [
      `console.error('first'); console.error('no such thing'); process.exit(3);`,
      /exit code 3: no such thing$/,
    ],
    [`console.error('2026-01-01T00:00:00Z INFO  fine so far'); process.exit(3);`, /exit code 3$/],
    [`throw new Error('a bug');`, /exit code 1: [^;]+$/],
  ] as const;
  for (const [body, expected] of cases) {
    const watched = new Watched({ restart: true });
    const { failure } = await watched.supervisor.start(specOf(childScript(t, body)), []);
    t.ok(failure);
    t.match(watched.lines[0], expected);
    await watched.supervisor.stop('replica', 30_000);
  }
});

t.test('the process of a removed member is not started again, and can be forgotten', async (t) => {
  const watched = new Watched({ restart: true });
  const { supervisor } = watched;
  const body = `channel.tell({ kind: 'failed', message: 'it was removed' }); setTimeout(() => process.exit(${REMOVED_EXIT_CODE}), 50);`;
  const { failure } = await supervisor.start(specOf(childScript(t, body)), []);
  t.ok(failure);
  t.same(watched.lines, ['replica-1 exited and will not be restarted: it was removed']);
  t.same(supervisor.processes, []);
  await supervisor.remove('replica-1', 30_000);
  t.same(await supervisor.start(specOf(childScript(t, READY)), []), {}, 'its name is free');
  await supervisor.remove('replica-1', 30_000);
  t.same(supervisor.processes, [], 'a running one is stopped');
});

t.test('a script that does not exist is a failure like any other', async (t) => {
  const watched = new Watched({ restart: false });
  const script = childScript(t, '');
  const { failure } = await watched.supervisor.start(
    { ...specOf(script), args: () => ['/no/such/file'] },
    [],
  );
  t.match(failure, /exit code 1/);
  const noLog = await watched.supervisor.start(
    { ...specOf(script, 'replica-2'), logFile: '/no/such/directory/log' },
    [],
  );
  t.match(noLog.failure, /ENOENT/);
  t.equal(watched.lines.length, 2);
});

const FAKE: ChildSpec = { name: 'r', role: 'replica', args: () => [], env: {}, logFile: '' };

function fakeChild(pid: number): RunningChild {
  const nothing = (): void => undefined;
  return {
    pid,
    stop: nothing,
    kill: nothing,
    renewCertificates: nothing,
    reportBackups: nothing,
    abandon: nothing,
  };
}

t.test('back-off doubles up to its limit, and the noise halves', (t) => {
  const clock = new ManualClock();
  const events: ChildEvents[] = [];
  const watched = new Watched({
    restart: true,
    clock,
    start: (_spec, childEvents) => fakeChild(events.push(childEvents)),
  });
  void watched.supervisor.start(FAKE, []);
  const delays: number[] = [];
  const fail = (lastMessage: string): void => {
    events.at(-1)?.onEnd({ how: 'exit code 1', lastMessage });
    delays.push(clock.runNext());
  };
  for (let i = 0; i < 20; i++) fail('same');
  t.same(delays.slice(0, 6), [10, 20, 40, 80, 80, 80]);
  t.equal(watched.lines.length, 3, 'tries 1, 8 and 16 are reported');
  fail('another reason');
  t.match(watched.lines.at(-1), /attempt 21.*another reason/);
  t.equal(watched.lines.length, 4);
  // Once it ran for long enough, its next death is a first one again.
  events.at(-1)?.onReady({ addresses: [] });
  t.match(watched.lines.at(-1), /is running again/);
  clock.advance(60_000);
  fail('same');
  t.equal(delays.at(-1), 0);
  t.match(watched.lines.at(-1), /restarting it$/);
  t.end();
});

t.test('a child runs, whatever its user makes of the news', async (t) => {
  let fails = true;
  const supervisor = new Supervisor({
    clock: new ManualClock(),
    restart: true,
    say: (line) => t.fail(line),
    onChange: () => {
      if (fails) throw new Error('the disk is full');
    },
    start: () => fakeChild(7),
  });
  await t.rejects(supervisor.start(FAKE, []), /the disk is full/);
  fails = false;
  t.same(
    supervisor.processes.map(({ pid }) => pid),
    [7],
  );
});

t.test('a child that ends slowly does not take away the next one of its name', async (t) => {
  const events: ChildEvents[] = [];
  const start = (_: ChildSpec, told: ChildEvents): RunningChild => fakeChild(events.push(told));
  const { supervisor } = new Watched({ restart: true, clock: new ManualClock(), start });
  void supervisor.start(FAKE, []);
  const removed = supervisor.remove('r', 10);
  void supervisor.start(FAKE, []);
  events[0]?.onEnd({ how: 'exit code 0', lastMessage: undefined });
  await removed;
  t.match(supervisor.processes, [{ pid: 2 }]);
});

t.test('a killed child stays down, and a start during its exit follows that exit', async (t) => {
  const events: ChildEvents[] = [];
  const clock = new ManualClock();
  const start = (_: ChildSpec, told: ChildEvents): RunningChild => fakeChild(events.push(told));
  const { supervisor, lines } = new Watched({ restart: true, clock, start });
  const exit = () => events.at(-1)?.onEnd({ how: 'killed by SIGKILL', lastMessage: undefined });
  void supervisor.start(FAKE, []);
  const child = supervisor.child('r')!;
  child.pause();
  const killed = child.kill();
  exit();
  await killed;
  t.same([child.pid, child.isPaused, clock.pending, lines], [undefined, false, 0, []]);
  child.start();
  void child.kill();
  child.start();
  const started = child.started();
  t.equal(child.pid, 2);
  exit();
  events[2]?.onReady({ addresses: [] });
  t.same([await started, child.pid], [{}, 3]);
  void child.kill();
  child.start();
  const removed = supervisor.remove('r', 10);
  exit();
  await Promise.all([removed, child.ready()]);
  child.start();
  t.equal(events.length, 3, 'a removed child is never started again');
});

t.test('--no-restart leaves the dead dead', async (t) => {
  const watched = new Watched({ restart: false });
  await watched.supervisor.start(specOf(childScript(t, READY)), []);
  process.kill(watched.supervisor.processes[0]!.pid, 'SIGKILL');
  await watched.until(() => watched.lines.length > 0);
  t.match(watched.lines[0], /killed by SIGKILL; not restarted \(--no-restart\)$/);
  t.same(watched.supervisor.processes, []);
});

t.test('a child that ignores its orders is killed after the grace, which is said', async (t) => {
  const stubborn = `${READY} process.removeAllListeners('message'); process.on('message', () => undefined);`;
  const watched = new Watched({ restart: true });
  await watched.supervisor.start(specOf(childScript(t, stubborn)), []);
  await watched.supervisor.stop('replica', 20);
  t.match(watched.lines[0], /did not stop within 0.02 s; killing it/);
});

t.test('a stop while a child waits for its next try ends the waiting', async (t) => {
  const clock = new ManualClock();
  const watched = new Watched({ restart: true, clock });
  await watched.supervisor.start(specOf(childScript(t, 'process.exit(1)')), []);
  t.equal(clock.pending, 1, 'a restart is scheduled');
  await watched.supervisor.stop('replica', 30_000);
  t.equal(clock.pending, 0);
  t.same(watched.supervisor.processes, []);
});

t.test('children read renewed certificates when told', async (t) => {
  const script = childScript(
    t,
    `channel.onRenewCertificates(() => console.error('renewed')); ${READY}`,
  );
  const watched = new Watched({ restart: true });
  await watched.supervisor.start(specOf(script), []);
  watched.supervisor.renewCertificates();
  const log = join(script.directory, 'replica-1.log');
  const deadline = Date.now() + 30_000;
  while (!readFileSync(log, 'utf8').includes('renewed') && Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  t.match(readFileSync(log, 'utf8'), /renewed/);
  await watched.supervisor.stop('replica', 30_000);
});

/** A supervisor in a process of its own with two children; resolves with all process ids. */
async function supervisorProcess(
  t: Test,
  body = READY,
): Promise<{ readonly parent: ChildProcess; readonly pids: readonly number[] }> {
  const script = childScript(t, body);
  const code = `
    const { RealClock } = ${requireCompiled('base/node/real-clock')};
    const { Supervisor } = ${requireCompiled('supervisor/children/supervisor')};
    const supervisor = new Supervisor({
      clock: new RealClock(), restart: true, say: () => undefined, onChange: () => undefined,
    });
    const spec = (name) => ({
      name, role: 'replica', env: {}, logFile: ${JSON.stringify(script.directory)} + '/' + name,
      args: () => [${JSON.stringify(script.path)}],
    });
    process.on('SIGTERM', () => void supervisor.stop('replica', 30000).then(() => process.exit(0)));
    void Promise.all(['a', 'b'].map((name) => supervisor.start(spec(name), []))).then(() => {
      console.log(JSON.stringify(supervisor.processes.map((process) => process.pid)));
    });`;
  const parent = spawn(process.execPath, ['-e', code], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => parent.kill('SIGKILL'));
  const [line] = (await once(parent.stdout, 'data')) as [Buffer];
  return { parent, pids: JSON.parse(line.toString()) as number[] };
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    // A process that ended but was not waited for yet still has its number.
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' && process.platform !== 'linux';
  }
}

async function untilDead(pids: readonly number[]): Promise<void> {
  const deadline = Date.now() + 30_000;
  while (pids.some(isAlive)) {
    if (Date.now() > deadline) throw new Error(`still alive: ${pids.filter(isAlive).join(' ')}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

t.test('SIGTERM stops all children, and then the supervisor', async (t) => {
  const { parent, pids } = await supervisorProcess(t);
  t.equal(pids.filter(isAlive).length, 2);
  parent.kill('SIGTERM');
  const [exitCode] = (await once(parent, 'exit')) as [number];
  t.equal(exitCode, 0);
  t.same(pids.filter(isAlive), [], 'nobody outlives it');
});

t.test('no child outlives a supervisor that was killed with SIGKILL', async (t) => {
  const { parent, pids } = await supervisorProcess(t);
  parent.kill('SIGKILL');
  await once(parent, 'exit');
  await untilDead(pids);
  t.pass('all are gone');
});

t.test('a child leaves Control-C, which reaches the whole group, to the supervisor', async (t) => {
  // This listener runs after the channel's, which would have ended the child with code 0.
  const body = `process.on('SIGINT', () => process.exit(7)); ${READY}`;
  const watched = new Watched({ restart: false });
  await watched.supervisor.start(specOf(childScript(t, body)), []);
  process.kill(watched.supervisor.processes[0]!.pid, 'SIGINT');
  await watched.until(() => watched.lines.length > 0);
  t.match(watched.lines[0], /exit code 7/);
  await watched.supervisor.stop('replica', 30_000);
});
