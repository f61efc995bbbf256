/** Goal: as in `storage.test.ts`, with more seeds. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { testSeeds } from './test-seeds';

t.setTimeout(3_600_000);

t.test('the storage stack follows the model', (t) =>
  testSeeds(t, { from: 4, to: isLongRun ? 400 : 24 }),
);
