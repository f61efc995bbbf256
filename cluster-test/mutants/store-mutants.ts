/** Bugs in apply, compaction, snapshots, backups and leases. */
import { sim, storage, test, type Mutant } from './mutant';

/** Each loses data, or lets the members differ. */
export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'the applied index is written before its data',
    rule: 'R60',
    patches: [
      {
        file: 'store/state/state-store.ts',
        old: `    const stall = faults('applyBeforeBatch');`,
        new:
          `    const ahead = this.#engine.batch();\n` +
          `    putApplied(new RecordWriter(), ahead, batch.applied);\n` +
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
    killers: [test('store/state/recovery'), sim()],
  },
  {
    name: 'overlay: a synced or large batch overtakes deferred writes',
    rule: 'S8',
    patches: [
      {
        file: 'store/engine/overlay/overlay-engine.ts',
        old: `    await this.#drain();\n    if (!(await this.#writeToBase(`,
        new: `    if (!(await this.#writeToBase(`,
      },
    ],
    killers: [test('store/engine/overlay/overlay')],
  },
  {
    name: 'a transaction is evaluated differently on one member',
    rule: 'S2',
    patches: [
      {
        file: 'store/state/apply/evaluate.ts',
        old: `/** Evaluates the command of an entry.`,
        new:
          `let calls = 0;\nfunction isOdd(): boolean {\n  calls += 1;\n` +
          `  return calls % 7 === 0;\n}\n/** Evaluates the command of an entry.`,
      },
      {
        file: 'store/state/apply/evaluate.ts',
        old: `const txn = isTxn ? command.txn :`,
        new: `const txn = isTxn ? { ...command.txn, ...(isOdd() && { success: [] }) } :`,
      },
    ],
    killers: [sim()],
  },
  {
    name: 'compaction removes what happened at the compact revision',
    rule: 'S30',
    patches: [
      {
        file: 'store/state/compactor.ts',
        old: `history.countFrom(target)`,
        new: `history.countFrom(target + 1)`,
      },
    ],
    killers: [
      test('store/state/state-store'),
      test('store/state/layout'),
      test('store/replica/kv'),
      sim(),
    ],
  },
  {
    name: 'removal passes a pinned revision',
    rule: 'S30',
    patches: [
      {
        file: 'store/state/removal.ts',
        old: `Math.min(retainer.removableBelow, views.pinnedRevision)`,
        new: `retainer.removableBelow`,
      },
    ],
    killers: [storage()],
  },
  {
    name: 'a received state is used without a pointer to it',
    rule: 'R43',
    patches: [
      {
        file: 'store/engine/level/level-engine-set.ts',
        old:
          `    await this.#directories.pointTo(generation);\n` +
          `        this.#pointer = generation;`,
        new: `    this.#pointer = generation;`,
      },
    ],
    killers: [test('store/engine/engine-set')],
  },
  {
    name: 'a snapshot leaves out the leases',
    rule: 'R43',
    patches: [
      {
        file: 'store/state/snapshot/state-export.ts',
        old: `        this.#pieces.add(record);`,
        new: `        if (record.key[0] !== 0x50) this.#pieces.add(record);`,
      },
    ],
    killers: [test('store/state/snapshot/snapshot')],
  },
  {
    name: 'file transfer: the overlay is not drained for the capture',
    rule: 'S74',
    patches: [
      {
        file: 'store/engine/overlay/overlay-engine-set.ts',
        old: `overlay.settle().then(capture)`,
        new: `capture()`,
      },
    ],
    killers: [test('store/engine/overlay/overlay')],
  },
  {
    name: 'a backup lacks the changes at the compact revision',
    rule: 'S30',
    patches: [
      {
        file: 'store/state/snapshot/state-export.ts',
        old: `compactDone: pinnedRevision,`,
        new: `compactDone: pinnedRevision + 1,`,
      },
    ],
    killers: [test('backup/etcd/etcd-file')],
  },
  {
    name: 'undelete overwrites a concurrent write to the first key of a batch',
    rule: 'undelete loses every race',
    patches: [
      {
        file: 'admin/undelete/apply.ts',
        old: `compare: batch.map(`,
        new: `compare: batch.slice(1).map(`,
      },
    ],
    killers: [test('cli/commands/undelete/undelete')],
  },
  {
    name: 'the expiry that an old leader proposed counts',
    rule: 'S40',
    patches: [
      {
        file: 'store/state/apply/evaluate.ts',
        old: `const leaseIds = command.term === term ? command.leaseIds : [];`,
        new: `const leaseIds = command.term <= term ? command.leaseIds : [];`,
      },
    ],
    killers: [
      test('store/state/state-store'),
      test('store/lease/lessor'),
      test('store/replica/cluster'),
      sim(),
    ],
  },
  {
    name: 'a renewal is answered without a round of leadership',
    rule: 'S42',
    patches: [
      {
        file: 'store/replica/leases/lease-keeper.ts',
        old: `await this.#options.confirmLeader();`,
        new: `void this.#options.confirmLeader().catch(() => undefined);`,
      },
    ],
    killers: [
      test('store/replica/leases/lease-keeper'),
      test('store/replica/kv'),
      test('store/replica/cluster'),
      sim(),
    ],
  },
  {
    name: 'a renewal counts from when its response is read',
    rule: 'S47',
    patches: [
      {
        file: 'store/client/lease.ts',
        old: `this.#lostAtMs = sentMs + ttlMs`,
        new: `this.#lostAtMs = clock.monotonicMs() + ttlMs`,
      },
    ],
    killers: [test('store/client/lock')],
  },
];
