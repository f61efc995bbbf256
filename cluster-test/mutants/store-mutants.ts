/** Bugs in the store's state machine. */
import { cluster, sim, test, type Mutant } from './mutant';

const STATE = test('store/state/state-store');
const LAYOUT = test('store/state/layout');
const RECOVERY = test('store/state/recovery');
const SNAPSHOT = test('store/state/snapshot/snapshot');
const HUB = test('store/watch/watch-hub');
const KV = test('store/replica/kv');
const CLUSTER = test('store/replica/cluster');
const ENGINE_SET = test('store/engine/engine-set');
const KEEPER = test('store/replica/leases/lease-keeper');
const LESSOR = test('store/lease/lessor');

/** Source of a value that differs between members, as a local clock or cache would. */
const LOCAL = `let calls = 0;\nfunction isOdd(): boolean {\n  calls += 1;\n  return calls % 7 === 0;\n}\n`;
const EVALUATE_DOC = `/** Evaluates the command of an entry.`;

/** Mutants of apply, watches and leases. */
export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: '16 the applied index is written before its data',
    rule: 'R60',
    patches: [
      {
        file: 'store/state/state-store.ts',
        old: `    const stall = faults('applyBeforeBatch');`,
        new:
          `    const ahead = this.#engine.batch();\n` +
          `    putApplied(new RecordWriter(), ahead, batch.position.applied);\n` +
          `    yield () => ahead.write({ sync: false });\n` +
          `    const stall = faults('applyBeforeBatch');`,
      },
      {
        file: 'store/state/state-store.ts',
        old: `import { Compactor } from './compactor';`,
        new:
          `import { Compactor } from './compactor';\n` +
          `import { putApplied, RecordWriter } from '../mvcc';`,
      },
    ],
    killers: [RECOVERY, sim()],
  },
  {
    name: '21 compaction removes what happened at the compact revision',
    rule: 'S30',
    patches: [
      {
        file: 'store/state/compactor.ts',
        old: `history.countFrom(target)`,
        new: `history.countFrom(target + 1)`,
      },
    ],
    killers: [STATE, LAYOUT, KV, sim()],
  },
  {
    name: '21b compaction removes the version that a change made too',
    rule: 'S30',
    patches: [
      {
        file: 'store/mvcc/key-index/history-queue.ts',
        old: `if (this.#flagsOf(id) < HAS_DELETE) continue;`,
        new: ``,
      },
    ],
    killers: [STATE, LAYOUT, KV, sim()],
  },
  {
    name: '23 a watcher moves on when its queue is full',
    rule: 'S33',
    patches: [
      {
        file: 'store/watch/watcher.ts',
        old: `    if (!this.sink.push(batch)) return false;\n    this.#position = (batch.revision + 1) as Revision;`,
        new:
          `    const isTaken = this.sink.push(batch);\n` +
          `    this.#position = (batch.revision + 1) as Revision;\n` +
          `    if (!isTaken) return false;`,
      },
    ],
    killers: [HUB, KV, sim(), cluster('move-clock')],
  },
  {
    name: '24 progress is told to a watcher that is behind',
    rule: 'S34',
    patches: [
      {
        file: 'store/watch/watcher.ts',
        old: `return this.state === 'synced' && this.#position <= revision + 1;`,
        new: `return this.#position <= revision + 1;`,
      },
    ],
    killers: [HUB, KV, sim()],
  },
  {
    name: '25 a new leader gives no lease its time again',
    rule: 'S41',
    patches: [
      {
        file: 'store/lease/lessor.ts',
        old: `const atMs = nowMs + remainingSeconds * 1000 + electionTimeoutMs;`,
        new: `const atMs = nowMs + Math.min(remainingSeconds, electionTimeoutMs / 1e6);`,
      },
    ],
    killers: [LESSOR, CLUSTER, sim()],
  },
  {
    name: '25b the expiry that an old leader proposed counts',
    rule: 'S40',
    patches: [
      {
        file: 'store/state/apply/evaluate.ts',
        old: `const leaseIds = command.term === term ? command.leaseIds : [];`,
        new: `const leaseIds = command.term <= term ? command.leaseIds : [];`,
      },
    ],
    killers: [STATE, LESSOR, CLUSTER, sim()],
  },
  {
    name: '25c a renewal is answered without a round of leadership',
    rule: 'S42',
    patches: [
      {
        file: 'store/replica/leases/lease-keeper.ts',
        old: `await this.#options.confirmLeader();`,
        new: `void this.#options.confirmLeader().catch(() => undefined);`,
      },
    ],
    killers: [KEEPER, KV, CLUSTER, sim()],
  },
  {
    name: '25d the lessor starts before the first own entry is applied',
    rule: 'S41',
    patches: [
      {
        file: 'store/replica/leases/lease-keeper.ts',
        old: `if (this.#appliedTerm === term) this.#leading.advanced();`,
        new: `if (this.#appliedTerm <= term) this.#leading.advanced();`,
      },
    ],
    killers: [KEEPER, KV, CLUSTER, sim()],
  },
  {
    name: '25e a renewal is promised while the end is proposed',
    rule: 'S43',
    patches: [
      {
        file: 'store/replica/leases/lease-term.ts',
        old: `if (changes.some(({ kind }) => kind === 'end')) {`,
        new: `if (lease.ttlSeconds === 0) {`,
      },
    ],
    killers: [test('store/replica/leases/lease-timing'), CLUSTER, sim()],
  },
  {
    name: '26 a transaction is evaluated differently on one member',
    rule: 'S2',
    patches: [
      { file: 'store/state/apply/evaluate.ts', old: EVALUATE_DOC, new: `${LOCAL}${EVALUATE_DOC}` },
      {
        file: 'store/state/apply/evaluate.ts',
        old: `const txn = isTxn ? command.txn :`,
        new: `const txn = isTxn ? { ...command.txn, ...(isOdd() && { success: [] }) } :`,
      },
    ],
    killers: [sim()],
  },
  {
    name: '27 a condition of one member decides which leases end',
    rule: 'S2',
    patches: [
      { file: 'store/state/apply/evaluate.ts', old: EVALUATE_DOC, new: `${LOCAL}${EVALUATE_DOC}` },
      {
        file: 'store/state/apply/evaluate.ts',
        old: `const expired = leaseIds.filter((leaseId) => state.lease(leaseId) !== undefined);`,
        new: `const expired = leaseIds.filter((leaseId) => state.lease(leaseId) && !isOdd());`,
      },
    ],
    killers: [sim()],
  },
  {
    name: '28 the checksum of a value is not looked at',
    rule: 'S7',
    patches: [
      {
        file: 'store/mvcc/checked-record.ts',
        old: `if (crc32(body, crc32(key)) === recordCrc(value)) return body;`,
        new: `if (recordCrc(value) >= 0) return body;`,
      },
    ],
    killers: [STATE, RECOVERY, LAYOUT],
  },
  {
    name: 'a superseded version is not kept',
    rule: 'S24',
    patches: [
      {
        file: 'store/mvcc/key-index/key-index.ts',
        old: `    numbers[at * ENTRY_NUMBERS + HISTORY] = id;\n`,
        new: ``,
      },
    ],
    killers: [STATE, LAYOUT, KV, sim()],
  },
  {
    name: 'the journal keeps a number of records, flushed or not',
    rule: 'S5',
    patches: [
      {
        file: 'store/state/state-store.ts',
        old: `    const stall = faults('applyBeforeBatch');`,
        new:
          `    const { index } = batch.position.applied;\n` +
          `    if (index > 20) batch.records.delete(journalKey(index - 20));\n` +
          `    const stall = faults('applyBeforeBatch');`,
      },
      {
        file: 'store/state/state-store.ts',
        old: `import { Compactor } from './compactor';`,
        new: `import { Compactor } from './compactor';\nimport { journalKey } from '../mvcc';`,
      },
    ],
    killers: [RECOVERY, STATE, sim()],
  },
  {
    name: 'a received state is used without a pointer to it',
    rule: 'R43',
    patches: [
      {
        file: 'store/engine/level/level-engine-set.ts',
        old: `    await this.#directories.pointTo(generation);\n        this.#pointer = generation;`,
        new: `    this.#pointer = generation;`,
      },
    ],
    killers: [ENGINE_SET],
  },
  {
    name: '29 a snapshot leaves out the leases',
    rule: 'R43',
    patches: [
      {
        file: 'store/state/snapshot/state-export.ts',
        old: `      yield chunk;`,
        new: `      yield chunk.filter(({ key }) => key[0] !== NAMESPACE.lease);`,
      },
    ],
    killers: [SNAPSHOT],
  },
  {
    name: 'without the strict checks, an unstarted learner is promoted',
    rule: 'R58',
    patches: [
      {
        file: 'store/replica/membership/replica-membership.ts',
        old: `learner?.matchIndex ?? 0`,
        new: `learner?.matchIndex || list.lastIndex`,
      },
    ],
    killers: [test('store/replica/membership/membership')],
  },
];
