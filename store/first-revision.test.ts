/** The revision of a restore never goes back, whatever the clock says. */
import t from 'tap';
import type { Revision } from '.';
import { firstRevision } from './first-revision';

const restoredAt = (saved: number, time: string): number =>
  firstRevision(saved as Revision, { restoredAtMs: Date.parse(time) });

t.test('a time counts only if it is above the snapshot, and no bump is given', (t) => {
  const saved = 5_000 as Revision;
  const epochMs = Date.parse('2023-01-01');
  t.equal(firstRevision(saved, { restoredAtMs: epochMs + 41.7 }), 5_125);
  t.equal(firstRevision(saved, { restoredAtMs: epochMs + 40 }), 1_000_005_000);
  t.equal(firstRevision(saved, { restoredAtMs: 6 }), 1_000_005_000);
  t.equal(firstRevision(saved, {}), 1_000_005_000);
  t.equal(firstRevision(saved, { restoredAtMs: epochMs + 41, bumpRevision: 0 }), 5_000);
  t.throws(() => firstRevision(saved, { bumpRevision: Number.MAX_SAFE_INTEGER }), /smaller bump/);
  t.throws(() => firstRevision(saved, { restoredAtMs: 1e14 }), /too far in the future/);
  t.end();
});

t.test('a revision survives the 14 digits that Lua prints, through yearly restores', (t) => {
  let saved = 7;
  for (let year = 2027; year <= 2048; year++) {
    const revision = restoredAt(saved, `${year}-01-09T12:34:56.789Z`);
    t.ok(revision > saved);
    t.equal(Number((revision + 1).toPrecision(14)), revision + 1);
    saved = revision + 100_000 * 86_400 * 365;
  }
  t.end();
});

t.test('a second restore of one snapshot is above what the first can have issued', (t) => {
  const first = restoredAt(7, '2027-01-09T12:00:00Z');
  t.equal(restoredAt(7, '2027-01-09T12:00:01Z'), first + 125_000);
  t.end();
});

t.test('a store that was restored to the time in microseconds goes on with those', (t) => {
  const saved = Date.parse('2027-01-09') * 1000 + 7;
  t.equal(restoredAt(saved, '2027-01-10'), Date.parse('2027-01-10') * 1000);
  t.equal(restoredAt(1e14, '2027-01-10'), Date.parse('2027-01-10') * 1000);
  t.equal(restoredAt(1e14 - 1, '2027-01-10'), 1e14 - 1 + 1e9);
  t.end();
});
