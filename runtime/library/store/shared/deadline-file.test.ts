/** What one host's file tells the next, on a machine whose clocks the test sets. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { DeadlineFile } from './deadline-file';

/** A host in term 1, whose lease `a` has 10 s left. */
function start(t: Test) {
  const path = join(t.testdir(), 'deadlines');
  const now = { monotonicMs: 5_000, wallMs: 1_000_000 };
  const open = (bootId = 'boot') => new DeadlineFile(path, { bootId, now: () => now });
  const host = open();
  host.begin(1, new Map([['a', 10_000]]));
  const pass = (ms: number) => {
    now.monotonicMs += ms;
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
  t.strictSame(left(open('other')), {}, 'the machine has restarted');
  for (const clock of ['monotonicMs', 'wallMs'] as const) {
    now[clock] += 60_000;
    t.strictSame(left(), { a: 10 }, `${clock} jumps`);
    now[clock] -= 60_000;
  }
  fs.appendFileSync(path, 'a 1 1');
  t.strictSame(left(), { a: 10 }, 'a line was cut off');
  fs.appendFileSync(path, ' damaged\n');
  t.strictSame(left(), {});
  t.end();
});

t.test('without a boot id no deadline counts, since a power cut may have lost a renewal', (t) => {
  const { open, left } = start(t);
  open('').begin(1, new Map([['a', 10_000]]));
  t.strictSame(left(open('')), {});
  t.end();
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
