/** Bugs in linearizable reads. */
import { cluster, sim, test, type Mutant } from './mutant';

const READS = test('raft/core/read-index');
const SCRIPTS = test('raft/core/scripts');
const LEASE_READS = test('raft/node/stall');
const LEASE_READ = test('store/replica/lease-read');

/** Mutants of ReadIndex and lease reads. */
export const READ_MUTANTS: readonly Mutant[] = [
  {
    name: '9 reads are answered before a commit in the term',
    rule: 'R80',
    patches: [
      {
        file: 'raft/core/read-index.ts',
        old: `return state.leaderReads.waiting.length > 0 && hasCommittedInTerm(state);`,
        new: `return state.leaderReads.waiting.length > 0;`,
      },
    ],
    killers: [READS, SCRIPTS, sim()],
  },
  {
    name: '9b a read is answered without a round',
    rule: 'R81',
    patches: [
      {
        file: 'raft/core/read-index.ts',
        old: `    if (batch.number > confirmed) return;`,
        new: `    if (batch.number > Math.max(confirmed, batch.number)) return;`,
      },
    ],
    killers: [READS, SCRIPTS, sim(), cluster('wake-deposed')],
  },
  ...(
    [
      ['of any term', `term !== state.term || `, ``],
      ['before a commit in the term', ` || !hasCommittedInTerm(state)) return`, `) return`],
      ['without a quorum', `(id) => id === from || id === state.config.id`, `() => true`],
    ] as const
  ).map(([when, old, changed]) => ({
    name: `a request confirms its own read ${when}`,
    rule: 'R87',
    patches: [{ file: 'raft/core/read-index.ts', old, new: changed }],
    killers: [READS],
  })),
  {
    name: 'a sole voter reads before a commit in the term',
    rule: 'R80',
    patches: [
      {
        file: 'raft/core/read-index.ts',
        old: `isAlone && hasCommittedInTerm(state)`,
        new: `isAlone`,
      },
    ],
    killers: [READS],
  },
  {
    name: '10 any acknowledgement confirms the newest reads',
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
    killers: [READS, SCRIPTS, sim()],
  },
  {
    name: '11 a lease is measured in ticks alone, which a stopped process does not count',
    rule: 'R84',
    patches: [
      {
        file: 'raft/node/lease-reads.ts',
        old: `if (this.#options.clock.monotonicMs() - since.ms < this.#leaseMs) return lease.index;`,
        new: `if (since.ms >= 0) return lease.index;`,
      },
    ],
    killers: [LEASE_READS],
  },
  {
    name: '11b a lease is measured by the wall clock',
    rule: 'R84',
    patches: [
      {
        file: 'raft/node/lease-reads.ts',
        old: `if (this.#options.clock.monotonicMs() - since.ms < this.#leaseMs) return lease.index;`,
        new: `if (this.#options.clock.wallMs() - since.ms < this.#leaseMs) return lease.index;`,
      },
      {
        file: 'raft/node/lease-reads.ts',
        old: `    const ms = clock.monotonicMs();`,
        new: `    const ms = clock.wallMs();`,
      },
    ],
    killers: [LEASE_READS],
  },
  {
    name: '11c a lease is looked at before the work alone',
    rule: 'R84',
    patches: [
      {
        file: 'raft/service/linearizable-read.ts',
        old: `const confirmation = this.#confirmation(answersBefore);`,
        new: `const confirmation = answersBefore === -1 ? this.#confirmation(0) : BY_QUORUM;`,
      },
    ],
    killers: [LEASE_READ],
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
];
