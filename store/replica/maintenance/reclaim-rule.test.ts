/** Goal: a pass over the files runs only when it frees enough, or the quota needs it (S27). */
import t from 'tap';
import { DEFAULT_TUNING } from '../../tuning';
import { isWasteful, threatensQuota, type Waste } from './reclaim-rule';

const MB = 1_000_000;

/** Sizes in MB. */
function waste({
  held = 1_000,
  files = 1_000,
  dead = Infinity,
  density = 1,
  tight = false,
}): Waste {
  return {
    index: { liveBytes: held * MB, history: { bytesFrom: () => 0 } } as never,
    tables: { leases: 0, recordBytes: 0, sessionBytes: 0, memoryBytes: 0 },
    usedBytes: held * MB,
    fileBytes: files * MB,
    deadBytesMax: dead * MB,
    density,
    isDiskTight: tight,
  };
}

t.test('a pass frees as much as it writes, or a quarter of that on a tight disk', (t) => {
  const isDue = (sizes: Parameters<typeof waste>[0]) => isWasteful(waste(sizes), DEFAULT_TUNING);
  t.equal(isDue({ files: 1_990 }), false, 'merges keep up');
  t.equal(isDue({ files: 2_010 }), true, 'also for what an earlier run has left');
  t.equal(isDue({ files: 2_010, dead: 990 }), false, 'the last pass could not free that');
  t.equal(isDue({ files: 510, density: 0.25 }), true, 'in compressed files');
  t.equal(isDue({ held: 0, files: 60 }), false, 'a small store');
  t.equal(isDue({ held: 0, files: 100, dead: 1 }), false, 'files that hold other records');
  t.equal(isDue({ files: 1_240, tight: true }), false);
  t.equal(isDue({ files: 1_260, dead: 260, tight: true }), true);
  t.equal(isDue({ held: 0, files: 3, tight: true }), true);
  t.end();
});

t.test('near the quota, a pass runs only if it can keep the files below that', (t) => {
  const isDue = (sizes: Parameters<typeof waste>[0]) =>
    threatensQuota(waste(sizes), 900 * MB, 900 * MB);
  const compressed = { files: 820, density: 0.5, dead: 1 };
  t.equal(isDue(compressed), true);
  t.equal(isDue({ ...compressed, files: 800 }), false);
  t.equal(isDue({ ...compressed, held: 890 }), false, 'its exact size fits');
  t.equal(isDue({ ...compressed, dead: 0 }), false);
  t.equal(isDue({ dead: 100 }), false, 'the data does not compress');
  t.equal(isDue({}), true, 'which is not known before the first pass');
  t.end();
});
