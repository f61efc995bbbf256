/** What one host's file tells the next, on a machine whose clocks the test sets. */
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { textFileAt } from '../../../base/node/real-machine';
import { DeadlineFile } from './deadline-file';

/** A host in term 1, whose lease `a` has 10 s left. */
function start(t: Test) {
  const path = join(t.testdir(), 'deadlines');
  const now = { uptimeMs: 5_000, wallMs: 1_000_000 };
  const open = (bootId = 'boot', uptimeOrigin = 'host') =>
    new DeadlineFile(textFileAt(path), { bootId, uptimeOrigin, now: () => now });
  const host = open();
  host.begin(1, new Map([['a', 10_000]]));
  const pass = (ms: number) => {
    now.uptimeMs += ms;
    now.wallMs += ms;
  };
  const left = (file = open(), term = 2) =>
    Object.fromEntries([...file.recover(term)].map(([id, ms]) => [id, Math.floor(ms / 1000)]));
  return { path, now, open, host, pass, left };
}

t.test('the next host finds the last deadline of each lease', (t) => {
  const { open, host, pass, left } = start(t);
  for (const leaseId of ['b', 'c', 'd']) host.extend(leaseId, 3_000);
  pass(2_000);
  host.extend('b', 3_000);
  host.forget('c');
  pass(2_000);
  t.strictSame(left(), { a: 6, b: 1, d: 0 });
  open().forget('a');
  t.strictSame(left(), { b: 1, d: 0 }, 'also if a host revokes a lease before its term begins');
  t.end();
});

t.test('a deadline counts only where it cannot be too early', (t) => {
  const { path, now, open, left } = start(t);
  t.strictSame(left(open(), 3), {}, 'another leader came between');
  for (const clock of ['uptimeMs', 'wallMs'] as const) {
    now[clock] += 60_000;
    t.strictSame(left(open('boot', 'container')), { a: 10 }, `${clock} differs in a container`);
    now[clock] -= 60_000;
  }
  fs.appendFileSync(path, 'a 1 1');
  t.strictSame(left(), { a: 10 }, 'a line was cut off');
  fs.appendFileSync(path, ' damaged\n');
  t.strictSame(left(), {});
  t.end();
});

t.test('until a reboot, setting the wall clock neither ends a lease nor revives one', (t) => {
  const { now, pass, left } = start(t);
  now.wallMs += 60_000;
  t.strictSame(left(), { a: 11 });
  pass(11_000);
  now.wallMs -= 600_000;
  t.strictSame(left(), { a: 0 });
  t.end();
});

t.test('an uptime in whole seconds does not move a deadline on with each start', (t) => {
  const { path, now, pass } = start(t);
  const coarse = () => ({ ...now, uptimeMs: Math.ceil(now.uptimeMs / 1_000) * 1_000 });
  const lefts = [];
  for (let term = 2; term <= 40; term++) {
    pass(300);
    const file = new DeadlineFile(textFileAt(path), {
      bootId: 'boot',
      uptimeOrigin: 'host',
      now: coarse,
    });
    const leftMs = file.recover(term);
    lefts.push(leftMs.get('a')!);
    file.begin(term, leftMs);
  }
  t.ok(lefts.every((ms, i) => ms >= 10_000 - 300 * (i + 1)));
  t.equal(lefts.at(-1), 0);
  t.end();
});

t.test('after a reboot the wall clock counts, with five minutes to spare', (t) => {
  const { open, pass, left } = start(t);
  t.strictSame(left(open('next')), { a: 310 });
  t.strictSame(left(open('next'), 3), {}, 'another leader came between');
  pass(86_400_000);
  t.strictSame(left(open('next')), { a: 0 });
  t.end();
});

t.test('a power cut ends no lease early, although few changes are synced', (t) => {
  const { path, now, open, host, pass } = start(t);
  let synced = fs.readFileSync(path);
  const syncs = t.capture(fs, 'fsyncSync', () => (synced = fs.readFileSync(path)));
  const survives = (leaseId: string, ms: number) => {
    fs.writeFileSync(`${path}.cut`, synced);
    const machine = { bootId: 'next', uptimeOrigin: 'host', now: () => now };
    return (
      (new DeadlineFile(textFileAt(`${path}.cut`), machine).recover(2).get(leaseId) ?? Infinity) >=
      ms
    );
  };
  const renewals = Array.from({ length: 200 }, () => {
    pass(5_000);
    host.extend('a', 10_000);
    return survives('a', 10_000);
  });
  t.notOk(renewals.includes(false));
  t.equal(syncs().length, 6, 'the file and its folder, three times in 1,000 s');
  host.forget('a');
  host.extend('a', 3_600_000);
  t.ok(survives('a', 3_600_000), 'a lease that reuses an id');
  t.equal(Math.floor(open().recover(2).get('a')! / 1_000), 3_600);
  t.end();
});

t.test('a file of 0.6.0 counts until a reboot, by the later of its clocks', (t) => {
  const { path, open, left } = start(t);
  fs.writeFileSync(path, '1 boot\na 100 1007000\nb 14000 1002000\n');
  t.strictSame(left(), { a: 7, b: 9 });
  t.strictSame(left(open('next')), {});
  t.end();
});

t.test('a start waits for all overdue leases, not only for the first expiry', async (t) => {
  const host = start(t).open();
  const expire = (leaseId: string) => {
    host.forget(leaseId);
    host.onExpiry();
    return Promise.race([host.caughtUp, Promise.resolve('waiting')]);
  };
  host.begin(2, new Map(Object.entries({ a: 0, b: 0, c: 1 })));
  t.strictSame([await expire('a'), await expire('b')], ['waiting', undefined]);
});

t.test('the file stays small, and goes if it cannot be written', (t) => {
  const { path, host, left } = start(t);
  for (let i = 0; i < 10_010; i++) host.extend('b', 1_000);
  t.ok(fs.statSync(path).size < 1_000);
  fs.mkdirSync(`${path}.new`);
  host.begin(1, new Map([['a', 20_000]]));
  t.notOk(fs.existsSync(path));
  fs.rmdirSync(`${path}.new`);
  host.extend('b', 1_000);
  t.strictSame(left(), { a: 20, b: 1 });
  t.end();
});
