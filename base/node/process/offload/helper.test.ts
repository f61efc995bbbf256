import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import type { CloseReason } from '../../../ports/network';
import { ManualClock } from '../../../test-support/manual-clock';
import { pollUntil } from '../../../test-support/wait';
import type { LocalLink } from '../../network/local-link';
import type { BytePipe } from './contract';
import { FramePipe } from './frame-pipe';
import { HelperCalls } from './helper-calls';
import { launchHelper } from './launch';

/** A pipe that keeps what is written, and is fed by the test. */
function manualPipe() {
  const end: { written: Uint8Array[]; feed?: (chunk: Buffer) => void } = { written: [] };
  const pipe: BytePipe = {
    write: (bytes) => void end.written.push(bytes),
    listen: (onBytes) => (end.feed = onBytes),
  };
  return { end, pipe };
}

t.test('frames arrive whole and in order, wherever the stream is cut', async (t) => {
  const sender = manualPipe();
  const program = new FramePipe<number, never>(sender.pipe, { onMessage: () => undefined });
  const quiet = { onFrame: () => undefined, onClose: () => undefined };
  const first = program.dial(quiet);
  const second = program.dial(quiet);
  first.send(Buffer.from('one'));
  second.send(Buffer.alloc(0));
  program.send(Infinity);
  second.send(Buffer.from('two'));
  first.close(1000, 'done');
  t.notOk(first.send(Buffer.from('late')));
  const stream = Buffer.concat(sender.end.written);
  for (const step of [1, 3, 8, 9, 50, stream.length]) {
    const { end, pipe } = manualPipe();
    const seen: unknown[] = [];
    let count = 0;
    const onLink = (link: LocalLink, name = ++count): void =>
      link.offer(() => ({
        onFrame: (frame) => seen.push(`${name}:${Buffer.from(frame).toString()}`),
        onClose: ({ message }) => seen.push(`${name} ${message}`),
      }));
    new FramePipe(pipe, { onMessage: (message) => seen.push(message), onLink });
    for (let at = 0; at < stream.length; at += step) end.feed?.(stream.subarray(at, at + step));
    await nextTurn();
    t.strictSame(seen, ['1:one', '2:', Infinity, '2:two', '1 done'], `in steps of ${step}`);
  }
});

/** A helper that first runs `prelude`. */
function start(t: Test, prelude = '') {
  const script = `${prelude}
    require(${JSON.stringify(join(__dirname, 'begin.js'))}).beginHelper(() =>
      require(${JSON.stringify(join(__dirname, 'serve-program.js'))})
        .serveProgram(() => ({ pid: () => process.pid })));`;
  const root = t.testdir({ 'helper.cjs': script });
  const helper = launchHelper(join(root, 'helper.cjs'), {});
  t.teardown(() => helper.kill());
  const clock = new ManualClock();
  return { root, helper, clock, calls: new HelperCalls<{ pid(): number }>(helper, clock) };
}

t.test('a helper that is to end is killed only once it is silent', async (t) => {
  const { helper, clock, calls } = start(t);
  const pid = await calls.call('pid');
  calls.expectEnd();
  for (let second = 0; second < 30; second++) {
    clock.advance(1_000);
    await calls.call('pid');
  }
  process.kill(pid, 'SIGSTOP');
  const exiting = calls.exit();
  clock.advance(11_000);
  await exiting;
  t.match(await helper.ended, { signal: 'SIGKILL' });
  await t.rejects(calls.call('pid'), /has ended with SIGKILL/);
  const closed = Promise.withResolvers<CloseReason>();
  calls.dial({ onFrame: () => undefined, onClose: closed.resolve });
  t.match(await closed.promise, { message: 'the other end has stopped' });
});

t.test("a helper that a group's signal ends as it starts is started again", async (t) => {
  const { root, calls } = start(
    t,
    `if (require('node:fs').mkdirSync(__dirname + '/tried', { recursive: true })) {
      process.kill(process.pid, 'SIGINT');
      for (;;);
    }`,
  );
  t.not(await calls.call('pid'), process.pid);
  t.ok(existsSync(join(root, 'tried')));
  await calls.exit();
});

t.test('a helper that hangs as it starts can be killed, and no thread follows', async (t) => {
  const { root, helper } = start(
    t,
    "require('node:fs').mkdirSync(__dirname + '/hangs'); for (;;);",
  );
  await pollUntil(() => existsSync(join(root, 'hangs')));
  helper.kill();
  t.match((await helper.ended).error, { message: /stopped while it started/ });
});
