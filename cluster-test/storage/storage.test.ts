/** Goal: on LevelDB and at any thresholds, the store gives the model's results. A few seeds. */
import t from 'tap';
import { testSeeds } from './test-seeds';

t.setTimeout(1_800_000);

t.test('the storage stack follows the model', (t) => testSeeds(t, { from: 0, to: 4 }));
