/** Bugs in linearizable reads, in Raft and in the caches above it. */
import { cluster, sim, test, type Mutant } from './mutant';

/** Each serves a stale read. */
export const READ_MUTANTS: readonly Mutant[] = [
  {
    name: 'a read is answered without a round',
    rule: 'R81',
    patches: [
      {
        file: 'raft/core/read-index.ts',
        old: `    if (batch.number > confirmed) return;`,
        new: `    if (batch.number > Math.max(confirmed, batch.number)) return;`,
      },
    ],
    killers: [
      test('raft/core/read-index'),
      test('raft/core/scripts'),
      sim(),
      cluster('wake-deposed'),
    ],
  },
  {
    name: 'any acknowledgement confirms the newest reads',
    rule: 'R81',
    patches: [
      {
        file: 'raft/core/read-index.ts',
        old: `reads.acknowledged.set(message.from, message.readBatch);`,
        new: `reads.acknowledged.set(message.from, reads.lastBatch);`,
      },
      {
        file: 'raft/core/read-index.ts',
        old: `if (message.readBatch <= (reads.acknowledged.get(message.from) ?? 0)) return;`,
        new: `if (reads.lastBatch === 0) return;`,
      },
    ],
    killers: [test('raft/core/read-index'), test('raft/core/scripts'), sim()],
  },
  {
    name: 'a lease is measured by the wall clock',
    rule: 'R84',
    patches: [
      {
        file: 'raft/node/lease-reads.ts',
        old: `if (this.#options.clock.monotonicMs() - since.ms < this.#leaseMs)`,
        new: `if (this.#options.clock.wallMs() - since.ms < this.#leaseMs)`,
      },
      {
        file: 'raft/node/lease-reads.ts',
        old: `    const ms = clock.monotonicMs();`,
        new: `    const ms = clock.wallMs();`,
      },
    ],
    killers: [test('raft/node/stall')],
  },
  {
    name: 'a get reads the state of before its confirmation',
    rule: 'R85',
    patches: [
      {
        file: 'store/replica/replicated-store.ts',
        old: `    return this.#read(options, ({ ranges }) => ranges.get(key, options.revision));`,
        new:
          `    const { ranges } = this.#options.state.current;\n` +
          `    return this.#read(options, () => ranges.get(key, options.revision));`,
      },
    ],
    killers: [test('store/replica/snapshots/snapshot')],
  },
  {
    name: 'hot range: it is served before its watch has caught up',
    rule: 'S56',
    patches: [
      {
        file: 'store/etcd/services/hot-ranges.ts',
        old: `this.#store.openWatch(range, (validAt + 1) as Revision,`,
        new: `this.#store.openWatch(range, 0 as Revision,`,
      },
    ],
    killers: [test('store/etcd/services/hot-ranges')],
  },
  {
    name: 'a cache that may be old serves consistent reads',
    rule: 'K7',
    patches: [
      {
        file: 'apiserver/cacher/freshness.ts',
        old: `    const revision = await this.#withDeadline(request, waitMs);`,
        new:
          `    if (this.#cache.revision > 0) return true;\n` +
          `    const revision = await this.#withDeadline(request, waitMs);`,
      },
    ],
    killers: [test('apiserver/cacher/freshness'), cluster('isolate-apiserver,pause-follower')],
  },
];
