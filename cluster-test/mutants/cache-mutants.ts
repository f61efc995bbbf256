/** Bugs in a replica's in-memory caches: the overlay over LevelDB, and hot ranges. */
import { sim, test, type Mutant } from './mutant';

const OVERLAY = test('store/engine/overlay/overlay');
const file = 'store/engine/overlay/overlay-engine.ts';

/** Each breaks one clause of S8. */
export const OVERLAY_MUTANTS: readonly Mutant[] = [
  {
    name: 'overlay: a flush leaves deferred writes in memory',
    rule: 'S8',
    patches: [
      {
        file,
        old: `    await this.#drainForFlush();\n    await this.base.flush(onRoom);`,
        new: `    await this.base.flush(onRoom);`,
      },
    ],
    killers: [OVERLAY, sim()],
  },
  {
    name: 'overlay: a synced or large batch overtakes deferred writes',
    rule: 'S8',
    patches: [
      {
        file,
        old: `    await this.#drain();\n    if (await this.#writeToBase(`,
        new: `    if (await this.#writeToBase(`,
      },
    ],
    killers: [OVERLAY],
  },
  {
    name: 'overlay: a background sync needs a deferred write',
    rule: 'S6',
    patches: [{ file, old: `layer.isEmpty && !sync`, new: `layer.isEmpty` }],
    killers: [OVERLAY],
  },
  {
    name: 'overlay: closing drops a pending sync',
    rule: 'S6',
    patches: [{ file, old: `this.#drainAll().catch(`, new: `this.#drain().catch(` }],
    killers: [OVERLAY],
  },
  {
    name: 'overlay: reads miss the layer that is being written',
    rule: 'S8',
    patches: [{ file, old: `    this.#draining = layer;\n`, new: '' }],
    killers: [OVERLAY, sim()],
  },
];

const HOT_RANGES = test('store/etcd/services/hot-ranges');
const hotRanges = 'store/etcd/services/hot-ranges.ts';

/** Each breaks one clause of S56. */
export const HOT_RANGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'hot range: it is served before its watch has caught up',
    rule: 'S56',
    patches: [
      {
        file: hotRanges,
        old: `this.#store.openWatch(range, (validAt + 1) as Revision,`,
        new: `this.#store.openWatch(range, 0 as Revision,`,
      },
    ],
    killers: [HOT_RANGES],
  },
  {
    name: 'hot range: a linearizable read is not confirmed',
    rule: 'S56',
    patches: [
      { file: hotRanges, old: `      if (!serializable) await source.catchUp();\n`, new: '' },
    ],
    killers: [HOT_RANGES],
  },
];
