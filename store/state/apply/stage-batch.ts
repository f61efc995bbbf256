/** Turns leading entries into the records of one engine batch, without writing it. */
import { mark } from '../../../base/mark';
import type { EngineBatch } from '../../engine';
import { ReadSet, StagedState, type Configuration, type Encoders } from '../../mvcc';
import type { StateHashes } from '../integrity/state-hashes';
import { putPosition, type StoredPosition } from '../sweep/sweeper';
import type { BatchResult, StateEntry } from './batch-result';
import { evaluateCommand } from './evaluate';
import { evaluateBatch } from './evaluate-batch';
import { fetchReadSet, type FetchSource } from './fetch-read-set';
import { prepareLargeCommand } from './large-command';

/** The state before a batch, and the tools to evaluate it. */
export interface BatchBase extends FetchSource, StoredPosition {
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

/** Stages at least one entry. Undefined if the ranges of several exceed the limits. */
export async function stageBatch(
  entries: readonly StateEntry[],
  configurationAfter: (entry: StateEntry) => Configuration,
  base: BatchBase,
): Promise<StagedBatch | undefined> {
  const { source, encoders, hashes, limits } = base;
  const commands = entries.map(({ command }) => command);
  const fetched = await fetchReadSet(commands, base);
  const large = fetched === undefined && commands.length === 1 ? commands[0] : undefined;
  if (fetched === undefined && large === undefined) return undefined;
  const records = base.engine.batch();
  const staged = new StagedState({
    base: base.applied,
    schema: base.schema,
    sweeps: base.sweeps,
    source,
    readSet: fetched ?? new ReadSet(),
    sink: records,
    encoders,
  });
  if (large !== undefined) mark('large command streamed');
  const evaluate = large ? await prepareLargeCommand(large, base, staged) : evaluateCommand;
  const configuration = configurationAfter(entries.at(-1) as StateEntry);
  // Evaluation blocks the event loop, so lookups of large values end a batch well below the limit.
  const evaluation = { configuration, hashes, evaluate, bytesMax: limits.bytesMax / 4 };
  const { results, changes } = evaluateBatch(staged, entries, evaluation);
  const last = entries[results.length - 1] as StateEntry;
  const applied = staged.finish({
    firstIndex: (entries[0] as StateEntry).index,
    index: last.index,
    term: last.term,
    configuration: configurationAfter(last),
    changeCount: () => records.length,
  });
  const position = { applied, schema: staged.schema, sweeps: staged.sweeps };
  putPosition(encoders.writer, records, base, position);
  const sweeps = staged.sweeps.sweeps.slice(base.sweeps.sweeps.length);
  const { revision, compactRevision, index: appliedIndex } = applied;
  const outcome = { results, changes, sweeps, revision, compactRevision, appliedIndex };
  return { records, staged, position, outcome };
}
