/** Tests of the harness itself: link faults, reproducible schedules and process cleanup. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ReadStream, WriteStream } from 'node:tty';
import t from 'tap';
import { openFilesLimit } from '../../../base/node';
import type { KvClient } from '../../../store/wire';
import { DemoLoad } from '../demo/demo-load';
import { drawDemo, paintFor } from '../demo/screen';
import { Terminal } from '../demo/terminal';
import { CATALOGUE, faultsOf } from '../faults/catalogue';
import { describePlanned, drawSchedule } from '../faults/schedule';
import { eventually, isAlive } from '../../launch/process-cluster';
import { unexplainedEnds } from '../run/own-ends';
import { Guard } from '../../../testing/faults/guard';
import { Links } from '../../../testing/faults/links';
import { reset } from '../../../testing/faults/relay';
import { withOpenFilesMax } from './open-files-max';
import { tuningOfRun } from './process-tuning';
import { ThreadedLinks } from './threaded-links';

/** The one method of a test that the functions below need. */
interface Teardown {
  teardown(run: () => void): void;
}

function temporaryDirectory(t: Teardown): string {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-harness-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Opens a connection from `a` to `b` through `Links`, and returns both ends. */
async function connected(t: Teardown): Promise<{ links: Links; a: Socket; b: Socket }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const links = new Links();
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const accepted = once(server, 'connection');
  const a = connect(await links.open('a', 'b', address), '127.0.0.1');
  const [b] = (await accepted) as [Socket];
  for (const socket of [a, b]) socket.on('error', () => undefined);
  t.teardown(() => {
    links.close();
    server.close();
  });
  return { links, a, b };
}

/** Resolves when the socket closes, with or without an error. */
function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()));
}

async function heard(socket: Socket): Promise<string> {
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  return bytes.toString();
}

t.test('a held direction buffers its data while the other one flows', async (t) => {
  const { links, a, b } = await connected(t);
  a.write('first');
  t.equal(await heard(b), 'first');
  const heal = links.impose([{ from: 'a', to: 'b' }], { isHeld: true });
  const again = links.impose([{ from: 'a', to: 'b' }], { isHeld: true });
  let late = '';
  b.on('data', (bytes: Buffer) => (late += bytes.toString()));
  a.write('late');
  b.write('answer');
  t.equal(await heard(a), 'answer');
  heal();
  b.write('another');
  t.equal(await heard(a), 'another');
  t.equal(late, '', 'another fault holds it still');
  again();
  await eventually('what was held arrives', () => (late === 'late' ? true : undefined));
  t.pass('when nothing holds it any more');
});

t.test('a delay and a bandwidth limit add up, and keep the order', async (t) => {
  const { links, a, b } = await connected(t);
  links.impose([{ from: 'a', to: 'b' }], { delayMs: 50 });
  links.impose([{ from: 'a', to: 'b' }], { bytesPerSecond: 100_000 });
  const startMs = performance.now();
  a.write(Buffer.alloc(10_000, 'x'));
  a.write('end');
  let text = '';
  b.on('data', (bytes: Buffer) => (text += bytes.toString()));
  await eventually('all has arrived', () => (text.endsWith('xend') ? true : undefined));
  t.equal(text.length, 10_003);
  t.ok(performance.now() - startMs >= 149, 'not before its time');
});

t.test('a reset is seen by both ends, a half-open connection by one', async (t) => {
  const { links, a, b } = await connected(t);
  const ended = closed(b);
  links.halfOpen('b', 'a');
  await ended;
  a.write('nobody hears this');
  t.notOk(a.closed);
  const other = await connected(t);
  const both = Promise.all([closed(other.a), closed(other.b)]);
  other.links.reset('a', 'b');
  await both;
  t.pass('both ends are closed');
});

t.test('a socket that is reset just after end() still closes', async (t) => {
  const { a } = await connected(t);
  a.end();
  reset(a);
  await once(a, 'close');
});

t.test('links between processes flow while the harness itself is busy', async (t) => {
  const echo = `require('net').createServer((s) => s.pipe(s)).listen(0, '127.0.0.1', function () {
    console.log(this.address().port);
  })`;
  const listener = spawn(process.execPath, ['-e', echo]);
  const links = new ThreadedLinks();
  t.teardown(() => {
    links.close();
    listener.kill('SIGKILL');
  });
  const [port] = (await once(listener.stdout, 'data')) as [Buffer];
  const way = await links.open('a', 'b', `127.0.0.1:${port.toString().trim()}`);
  const ask = `const s = require('net').connect(${way}, '127.0.0.1', () => s.write('heard'));
    s.on('data', (bytes) => { console.log(String(bytes)); process.exit(); })`;
  // This blocks the thread until the other process has its response.
  const answer = execFileSync(process.execPath, ['-e', ask], { timeout: 60_000 });
  t.equal(answer.toString(), 'heard\n');
});

t.test('a paused process does not outlive the harness', async (t) => {
  const guard = new Guard();
  const stopped: ChildProcess = spawn('sleep', ['600']);
  const ended: ChildProcess = spawn('sleep', ['600']);
  t.teardown(() => [stopped, ended].forEach((child) => child.kill('SIGKILL')));
  for (const { pid = 0 } of [stopped, ended]) guard.started(pid);
  guard.ended(ended.pid ?? 0);
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'file'), '');
  guard.temporary(directory);
  stopped.kill('SIGSTOP');
  const gone = once(stopped, 'exit');
  await guard.release();
  t.same(await gone, [null, 'SIGKILL']);
  t.ok(isAlive(ended.pid ?? 0), 'what has ended is not killed again: another may have its id');
  t.notOk(existsSync(directory), 'and what is temporary goes');
});

t.test('a process that failed to spawn is not killed, since it has no pid', async (t) => {
  const started: number[] = [];
  const guard = new Guard();
  t.teardown(() => guard.release());
  guard.started = (pid) => void started.push(pid);
  const logFile = join(temporaryDirectory(t), 'log');
  const how = await new Promise((resolve) => {
    guard.startChild(
      { name: 'a', role: 'replica', execPath: '/nowhere/node', args: () => [], env: {}, logFile },
      { onReady: () => undefined, onEnd: (end) => resolve(end.how) },
    );
  });
  t.match(how, /ENOENT/);
  t.same(started, []);
});

t.test('a schedule is determined by its seed, and has each fault once before any repeats', (t) => {
  const options = { seed: 'x', totalMs: 3_600_000, faults: CATALOGUE };
  const schedule = drawSchedule(options);
  // Compare as text: a deep comparison of the faults and their functions takes half a minute.
  const textOf = (seed: string): string =>
    drawSchedule({ ...options, seed })
      .map(describePlanned)
      .join('\n');
  t.equal(textOf('x'), schedule.map(describePlanned).join('\n'));
  t.not(textOf('y'), textOf('x'));
  const first = schedule.slice(0, CATALOGUE.length).map(({ fault }) => fault.name);
  t.equal(new Set(first).size, CATALOGUE.length);
  for (const { fault, forMs } of schedule) {
    t.ok(fault.lastsMs[0] <= forMs && forMs <= fault.lastsMs[1], fault.name);
  }
  t.end();
});

t.test('a scenario lists faults and groups, and an unknown name is rejected', (t) => {
  const names = (scenario: string): unknown => faultsOf(scenario)?.map(({ name }) => name);
  t.same(names('back-up,kill-leader'), ['kill-leader', 'back-up']);
  t.equal(faultsOf('links,flap')?.length, CATALOGUE.filter((f) => f.group === 'links').length);
  t.equal(faultsOf('links,nonsense'), undefined);
  t.end();
});

t.test('some seeds have tiny thresholds, and a prefix decides for any seed', (t) => {
  const tinyOf = (prefix: string): number =>
    Array.from({ length: 90 }, (_, n) => tuningOfRun(`${prefix}${n}`)).filter(Boolean).length;
  t.same([tinyOf('tiny.'), tinyOf('default.')], [90, 0]);
  t.ok(tinyOf('') > 15 && tinyOf('') < 45);
  t.strictSame(tuningOfRun('tiny.1'), tuningOfRun('tiny.1'));
  t.notSame(tuningOfRun('tiny.1'), tuningOfRun('tiny.2'));
  t.end();
});

t.test('an exit is explained only by a disk fault of the same process', (t) => {
  const fault = { name: 'broken-disk', what: '', targets: ['r1'], startMs: 100, endMs: 200 };
  const ends = [
    { name: 'r1', atMs: 150, how: 'its disk' },
    { name: 'r1', atMs: 50, how: 'too early' },
    { name: 'r2', atMs: 150, how: 'another' },
  ];
  const told = (group: 'disks' | 'links'): unknown =>
    unexplainedEnds(ends, [{ ...fault, group }]).map(({ what }) => what);
  t.same(told('disks'), ['r1 exited: too early', 'r2 exited: another']);
  t.equal(unexplainedEnds(ends, [{ ...fault, group: 'links' }]).length, 3);
  t.equal(unexplainedEnds(ends, [{ ...fault, group: 'pressure' }]).length, 3);
  t.equal(unexplainedEnds(ends, [{ ...fault, name: 'full-disk', group: 'disks' }]).length, 3);
  const inChore = (name: string): number =>
    unexplainedEnds(ends, [{ ...fault, name, group: 'chores' }]).length;
  t.same([inChore('join-beside-rot'), inChore('tight-defrag')], [2, 3]);
  t.end();
});

t.test("the demo's screen shows the leader, faulty members and lost writes", (t) => {
  const common = { term: 3, commitIndex: 1_234, appliedIndex: 1_234, revision: 9 };
  const lines = drawDemo(
    {
      members: [
        { ...common, name: 'replica-1', role: 'unreachable', plight: 'killed' },
        { ...common, name: 'replica-2', role: 'leader', plight: undefined },
      ],
      chosen: 0,
      perSecond: 80,
      history: [0, 40, 80],
      silentMs: 5,
      longestGapMs: 310,
      acknowledged: 5_000,
      lost: 0,
      news: ['replica-2 leads, in term 3'],
    },
    paintFor(false),
  );
  const text = lines.join('\n');
  t.match(text, / 1 {2}replica-1 {3}killed *\n/);
  t.match(text, / 2 {2}replica-2 {3}leader +term 3 {3}committed 1,234/);
  t.match(text, /80\/s {2} ▄█/);
  t.match(text, /longest gap +0\.31 s/);
  t.match(text, /5,000, of which 0 lost/);
  t.end();
});

t.test('the demo can end without a leader, and without its terminal', (t) => {
  let closed = 0;
  const never = new Promise(() => undefined);
  const client = { optimisticPut: () => never, close: () => (closed += 1) };
  const load = new DemoLoad(() => client as unknown as KvClient);
  load.close();
  t.equal(closed, 4, 'no request is waited for');
  const input = Object.assign(new EventEmitter(), {
    isRaw: false,
    setEncoding: () => undefined,
    pause: () => undefined,
    setRawMode: (isRaw: boolean) => {
      if (isRaw) input.isRaw = true;
      else input.emit('error', new Error('setRawMode EIO'));
    },
  });
  const output = { write: () => true } as unknown as WriteStream;
  const terminal = new Terminal(input as unknown as ReadStream, output, () => undefined);
  t.doesNotThrow(() => terminal.close());
  t.end();
});

t.test("a process's limit on descriptors is lowered, and never raised", (t) => {
  const limitUnder = (limit: number): number => {
    const command = { execPath: '/bin/sh', args: () => ['-c', 'ulimit -n'] };
    const { execPath, args } = withOpenFilesMax(command, limit);
    return Number(execFileSync(execPath, args(), { encoding: 'utf8' }));
  };
  t.equal(limitUnder(100), 100);
  t.equal(limitUnder(openFilesLimit() + 1), openFilesLimit());
  t.end();
});
