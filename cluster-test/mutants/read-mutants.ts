/** Bugs in linearizable reads, in Raft and in the caches above it. */
import { cluster, sim, storage, test, type Mutant } from './mutant';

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
    name: 'a read joins the request of an earlier turn',
    rule: 'R82',
    patches: [
      {
        file: 'raft/node/reads.ts',
        old: `this.#next ??= Promise.withResolvers();`,
        new: `for (const open of this.#asked.values()) return open.promise;\n    this.#next ??= Promise.withResolvers();`,
      },
    ],
    killers: [test('raft/node/reads')],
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
    name: 'record cache: a pair points into a slab that is reused',
    rule: 'S56',
    patches: [
      {
        file: 'store/mvcc/change-cursor.ts',
        old: `    if (this.isBorrowed) this.#copy();`,
        new: ``,
      },
    ],
    killers: [test('store/mvcc/record-cache'), storage()],
  },
  {
    name: 'record cache: a slab is cleared before its records are unlinked',
    rule: 'S56',
    patches: [
      {
        file: 'store/mvcc/record-cache.ts',
        old: `    slab.used = 0;`,
        new: `    slab.used = 0;\n    if (words[READS_LEFT] !== 0) return void bytes.fill(0, 0, used);`,
      },
    ],
    killers: [test('store/mvcc/record-cache'), storage()],
  },
  {
    name: 'record cache: a record enters before its checksum is verified',
    rule: 'S56',
    patches: [
      {
        file: 'store/state/read/record-reader.ts',
        old: `    cursor.check(engine.location, key, value);`,
        new:
          `    const [main, sub] = [Buffer.from(key).readUInt32BE(5), Buffer.from(key).readUInt32BE(9)];\n` +
          `    if (cache?.has(main, sub) === false) cache.addWritten(main, sub, value, value.length - 4);\n` +
          `    cursor.check(engine.location, key, value);`,
      },
    ],
    killers: [test('store/state/read/cached-reads')],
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
