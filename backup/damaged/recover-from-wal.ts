/**
 * Recovers lost changes by evaluating the applied entries of the WAL again. Which entries made them
 * is a guess, and so are the leases, rights and alarms of that time. The state hash confirms all
 * the guesses together, or none is used.
 */
import { runSteps } from '../../base/async/steps';
import { hash128ToHex, type Hash128 } from '../../base/encoding/hash128';
import { EMPTY_AUTH_TABLE } from '../../store/auth';
import { recordsOf, type KvEngine } from '../../store/engine';
import { isCorruption } from '../../store/errors';
import type { Revision } from '../../store/kv';
import { changeBounds, decodeChange, emptyApplied, initialMemberTable } from '../../store/mvcc';
import { encodeChange, makeEncoders, SessionTable, StagedState } from '../../store/mvcc';
import type { KeyIndex, StateSource, StoredPut } from '../../store/mvcc';
import { evaluateCommand, RecordReader } from '../../store/state';
import { DEFAULT_TUNING } from '../../store/tuning';
import type { AppliedWrites } from './applied-writes';
import type { Collected } from './collect';
import { addChanges, startIndex, type Gap } from './rebuild-index';
import { isLive } from './settle';

/** So many revisions before a gap are looked for in the WAL. */
const ALIGNED_REVISIONS = 1_000;
const NO_SINK = { length: 0, put: () => undefined, delete: () => undefined };
const NO_PAUSES = { isDueAfter: () => false, pause: () => Promise.resolve() };

/** The keys of a state, with those of its live versions that only the WAL has. */
export interface Recovered {
  readonly index: KeyIndex;
  readonly puts: readonly StoredPut[];
}

/** What {@link recoverFromWal} works on. */
export interface WalRecovery {
  readonly engine: KvEngine;
  readonly collected: Collected;
  readonly gaps: readonly Gap[];
  readonly writes: AppliedWrites;
}

/** Undefined unless the keys then have the hash `expected`. Leaves the engine alone. */
export async function recoverFromWal(
  { engine, collected, gaps, writes }: WalRecovery,
  expected: Hash128,
): Promise<Recovered | undefined> {
  if (gaps.length === 0) return undefined;
  const { index, revision = 0 } = await startIndex(engine, collected);
  const rerun = new Rerun(engine, index, writes);
  let next = revision + 1;
  let aligned = 0;
  for (const { firstRevision, lastRevision } of gaps) {
    const first = Math.max(next, firstRevision);
    await addChanges(engine, index, changeBounds(next, first));
    const before = changeBounds(Math.max(aligned, first - ALIGNED_REVISIONS), first);
    for await (const { key, value } of recordsOf(engine, before)) {
      const change = decodeChange(engine.location, key, value);
      if (change.kind === 'put' && change.isLast) writes.skipThrough(change.keyValue);
    }
    const reached = await rerun.run(first, lastRevision);
    if (reached < lastRevision) return undefined;
    aligned = next = reached + 1;
  }
  await addChanges(engine, index, changeBounds(next));
  if (hash128ToHex(index.hash) !== hash128ToHex(expected)) return undefined;
  return { index, puts: [...rerun.puts.values()].filter((put) => isLive(index, put)) };
}

/** Adds the changes of the next writes to an index. */
class Rerun {
  readonly puts = new Map<string, StoredPut>();
  readonly #engine: KvEngine;
  readonly #source: StateSource;
  readonly #writes: AppliedWrites;

  constructor(engine: KvEngine, index: KeyIndex, writes: AppliedWrites) {
    this.#engine = engine;
    this.#writes = writes;
    const lease = { ttlSeconds: 1, remainingSeconds: 1, grantedRevision: 0 as Revision };
    this.#source = {
      index,
      leases: { get: (leaseId) => ({ leaseId, ...lease }) },
      members: initialMemberTable([]),
      alarms: [],
      auth: EMPTY_AUTH_TABLE,
      sessions: new SessionTable(),
    };
  }

  /** Makes the revisions from `first` through `last`. Resolves with the one that it has reached. */
  async run(first: number, last: number): Promise<number> {
    const applied = { ...emptyApplied(), revision: (first - 1) as Revision };
    const staged = new StagedState(applied, this.#source, makeEncoders(), NO_SINK);
    const unwritten = (main: number, sub: number): Uint8Array | undefined => {
      const put = this.puts.get(idOf(main, sub));
      return (
        staged.unwritten(main, sub) ?? (put && encodeChange(staged.encoders.changes, put).value)
      );
    };
    const tuning = DEFAULT_TUNING;
    const records = new RecordReader({ engine: this.#engine, tuning, unwritten });
    const tools = { records, tuning, budget: NO_PAUSES };
    try {
      while (staged.revision < last) {
        const write = this.#writes.take();
        if (write === undefined) break;
        await runSteps(evaluateCommand(staged, write.command, write, tools));
      }
    } catch (error) {
      // The write needs a value that is lost too.
      if (!isCorruption(error)) throw error;
    }
    for (const { revision: main, events } of staged.revisions) {
      for (const { sub, event } of events) {
        if (event.kind !== 'put') continue;
        const put = { kind: 'put', main, sub, isLast: true, keyValue: event.keyValue } as const;
        this.puts.set(idOf(main, sub), put);
      }
    }
    return staged.revision;
  }
}

function idOf(main: number, sub: number): string {
  return `${main}.${sub}`;
}
