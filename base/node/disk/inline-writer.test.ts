/** When a member without peers syncs on its own thread. */
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../encoding/bytes';
import { InlineWriter } from './inline-writer';

/** A writer that is past its first writes. Each reading of its clock takes `stepMs`. */
async function started(t: Test) {
  const path = join(t.testdir(), 'log');
  const fd = fs.openSync(path, 'w');
  const now = { ms: 0, stepMs: 0, requests: 0, hasLeases: false };
  const nowMs = () => (now.ms += now.stepMs);
  const writer = new InlineWriter({
    requests: () => now.requests,
    hasLeases: () => now.hasLeases,
    nowMs,
  });
  t.teardown(() => writer.close().then(() => fs.closeSync(fd)));
  const { fdatasyncSync } = fs;
  let syncs = 0;
  t.capture(fs, 'fdatasyncSync', (file: number) => {
    syncs += 1;
    fdatasyncSync(file);
  });
  let offset = 0;
  /** Writes after each number of requests. `i` stands for a write inline, `t` for the thread. */
  const write = async (...requests: number[]): Promise<string> => {
    let ways = '';
    for (const count of requests) {
      now.requests += count;
      const before = syncs;
      await writer.writeAndSync(fd, offset++, utf8('x'));
      ways += syncs > before ? 'i' : 't';
    }
    return ways;
  };
  t.equal(await write(0, 0, 0, 0, 5, 5, 5, 5), 'iiiiiiii', 'a short program starts no thread');
  return { path, now, writer, write };
}

t.test('reads beside writes move the syncs to the thread, for a while', async (t) => {
  const { path, now, write } = await started(t);
  t.equal(await write(1, 1, 2, 1), 'iitt');
  now.ms += 100;
  t.equal(await write(1), 'i');
  t.equal(fs.readFileSync(path, 'utf8'), 'x'.repeat(13));
});

t.test('so does a slow disk, and a series of writes that no client has asked for', async (t) => {
  const { now, write } = await started(t);
  now.stepMs = 2;
  t.equal(await write(1, 1, 1, 1, 1), 'iiitt');
  now.stepMs = 0;
  t.equal(await write(1, 1, 0, 0, 0, 0, 1), 'tiiitti');
});

t.test('no write overtakes one in the thread, and a failure keeps its code', async (t) => {
  const { now, writer, write } = await started(t);
  const first = write(2);
  now.ms += 100;
  t.strictSame(await Promise.all([first, write(1)]), ['t', 't']);
  await t.rejects(writer.writeAndSync(9999, 0, utf8('x')), { code: 'EBADF' });
});

t.test('no sync can hold up the renewal of a lease', async (t) => {
  const { now, write } = await started(t);
  now.hasLeases = true;
  t.equal(await write(1, 1), 'tt');
  now.hasLeases = false;
  t.equal(await write(1), 'i');
});

t.test('a short write is completed, and a failed sync is not tried again', async (t) => {
  const { path, now, writer } = await started(t);
  const { writeSync } = fs;
  t.capture(fs, 'writeSync', (fd: number, bytes: Uint8Array, from: number, _: number, at: number) =>
    writeSync(fd, bytes, from, 1, at),
  );
  const syncs = t.capture(fs, 'fdatasyncSync', () => {
    throw Object.assign(new Error('failed'), { code: 'EIO' });
  });
  const fd = fs.openSync(path, 'w');
  t.teardown(() => fs.closeSync(fd));
  now.requests += 1;
  await t.rejects(writer.writeAndSync(fd, 0, utf8('abc')), { code: 'EIO' });
  t.equal(fs.readFileSync(path, 'utf8'), 'abc');
  t.equal(syncs().length, 1);
});
