/** Goal: as in `storage.test.ts`, and on every rare path. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { testSeeds } from './test-seeds';

t.setTimeout(3_600_000);

t.test('the storage stack follows the model on every rare path', (t) => {
  const to = isLongRun ? 400 : 70;
  return testSeeds(t, { from: 4, to, marksBefore: to + 150 });
});
