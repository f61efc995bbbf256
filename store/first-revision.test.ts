/** The revision of a restore never goes back, whatever the clock says. */
import t from 'tap';
import type { Revision } from '.';
import { firstRevision } from './first-revision';

t.test('a time counts only if it is above the snapshot, and no bump is given', (t) => {
  const saved = 5_000 as Revision;
  t.equal(firstRevision(saved, { restoredAtMs: 6.7 }), 6_000);
  t.equal(firstRevision(saved, { restoredAtMs: 5 }), 1_000_005_000);
  t.equal(firstRevision(saved, {}), 1_000_005_000);
  t.equal(firstRevision(saved, { restoredAtMs: 6, bumpRevision: 0 }), 5_000);
  t.throws(() => firstRevision(saved, { bumpRevision: Number.MAX_SAFE_INTEGER }), /smaller bump/);
  t.throws(() => firstRevision(saved, { restoredAtMs: 1e13 }), /too far in the future/);
  t.end();
});
