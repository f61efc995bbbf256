/** Goal: as in `storage.test.ts`, and on every rare path. */
import t from 'tap';
import { testSeeds } from './test-seeds';

t.setTimeout(3_600_000);

t.test('the storage stack follows the model on every rare path', (t) =>
  testSeeds(t, { from: 500, to: 550, marksBefore: 850 }),
);
