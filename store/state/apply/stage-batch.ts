/**
 * Turns leading entries into the records of one engine batch, without writing it. Commands on
 * single keys are evaluated synchronously.
 */
import { assert } from '../../../base/assert';
import { runSteps, type Steps } from '../../../base/async/steps';
import { mark } from '../../../base/mark';
import { outcomeOf, sessionExpired, type CommandResult } from '../../command';
import type { EngineBatch } from '../../engine';
import { LATEST_SCHEMA_VERSION, StagedState } from '../../mvcc';
import type { Configuration, Encoders, StateSource } from '../../mvcc';
import { isHashKept, type StateHashes } from '../integrity/state-hashes';
import { putPosition, type StoredPosition } from '../sweep/sweeper';
import type { BatchResult, StateEntry } from './batch-result';
import type { StoredState } from './command-source';
import { NEEDS_NEXT_BATCH } from './engine-lag';
import { evaluateCommand, evaluateConfChange } from './evaluate';
import type { KeyLookups } from './key-lookups';

/** The state before a batch, and the tools to evaluate it. */
export interface BatchBase extends StoredState, StoredPosition {
  readonly source: StateSource;
  readonly lookups: KeyLookups;
  readonly encoders: Encoders;
  readonly hashes: StateHashes;
}

/** A batch that is ready to be written. */
export interface StagedBatch {
  readonly records: EngineBatch;
  readonly staged: StagedState;
  readonly position: StoredPosition;
  /** Its results tell how many entries the batch has. */
  readonly outcome: BatchResult;
}

/** Stages at least one entry. `configuration` is the membership after the last of `entries`. */
export async function stageBatch(
  entries: readonly StateEntry[],
  configuration: Configuration,
  base: BatchBase,
): Promise<StagedBatch> {
  const { encoders, hashes, limits, lookups } = base;
  const records = base.engine.batch();
  const staged = new StagedState(base, records);
  const results: (CommandResult | undefined)[] = [];
  const firstIndex = (entries[0] as StateEntry).index;
  for (const entry of entries) {
    const { index } = entry;
    assert(index === firstIndex + results.length, 'entries of a batch are contiguous (R32)');
    if (lookups.needsPrefetch(entry)) await lookups.prefetch(entries.slice(results.length));
    if (entry.isConfChange === true) {
      assert(entry === entries.at(-1), 'a change of the membership ends its batch (R52)');
      evaluateConfChange(staged, entry.command, configuration);
    }
    const { length } = records;
    try {
      const steps = evaluateOnce(staged, entry, base);
      const first = steps.next();
      results.push(first.done === true ? first.value : await runSteps(steps, first));
    } catch (error) {
      if (error !== NEEDS_NEXT_BATCH) throw error;
      assert(records.length === length, 'an abandoned command has staged nothing');
      break;
    }
    if (entry.isQuotaExempt === true) staged.schema = LATEST_SCHEMA_VERSION;
    const hasSweep = staged.sweeps !== base.sweeps;
    if (hasSweep || isHashKept(index)) hashes.add(index, staged.stateHash(), staged.sweeps);
    // Later commands would still see the keys of a sweep. Evaluation blocks the event loop, so
    // lookups of large values end a batch well below the limit.
    if (hasSweep || staged.readBytes > limits.bytesMax / 4) break;
  }
  const last = entries[results.length - 1] as StateEntry;
  const applied = staged.finish({
    firstIndex,
    index: last.index,
    term: last.term,
    configuration: last === entries.at(-1) ? configuration : base.applied.configuration,
    changeCount: () => records.length,
  });
  const position = { applied, schema: staged.schema, sweeps: staged.sweeps };
  putPosition(encoders.writer, records, base, position);
  const sweeps = staged.sweeps.sweeps.slice(base.sweeps.sweeps.length);
  const { revision, compactRevision, index: appliedIndex } = applied;
  const { changes } = staged;
  const outcome = { results, changes, sweeps, revision, compactRevision, appliedIndex };
  return { records, staged, position, outcome };
}

/** Evaluates an identified write at most once (S54). */
function* evaluateOnce(
  staged: StagedState,
  entry: StateEntry,
  base: StoredState,
): Steps<CommandResult | undefined> {
  const { command } = entry;
  if (command === undefined) return undefined;
  const { writeId } = command;
  if (writeId === undefined) return yield* evaluateCommand(staged, command, entry, base);
  const { sessions, revision } = staged;
  const known = sessions.lookUp(writeId);
  if (known === 'expired') {
    mark('write of an expired session rejected');
    return { kind: 'failed', revision, error: sessionExpired('its session has expired') };
  }
  if (known !== 'new') {
    mark('repeated write not applied again');
    return { kind: 'repeat', outcome: known };
  }
  const result = yield* evaluateCommand(staged, command, entry, base);
  sessions.record(writeId, outcomeOf(result, revision), entry.index);
  return result;
}
