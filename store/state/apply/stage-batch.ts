/**
 * Turns leading entries into the records of one engine batch, without writing it. Commands on
 * single keys are evaluated synchronously.
 */
import { assert } from '../../../base/assert';
import type { Steps } from '../../../base/async/steps';
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import { outcomeOf, sessionExpired, type CommandResult } from '../../command';
import type { EngineBatch, KvEngine } from '../../engine';
import { StagedState } from '../../mvcc';
import type { AppliedRecord, Configuration, Encoders, StateSource } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { WriteId } from '../../write-id';
import type { StateHashes } from '../integrity/state-hashes';
import { RecordReader } from '../read/record-reader';
import type { TurnBudget } from '../read/turn-budget';
import type { StateEntry } from './batch-result';
import type { BatchTools } from './command-source';
import { evaluateCommand, evaluateConfChange } from './evaluate';

/** The parts of a state that its batches work on. */
export interface BatchBase {
  readonly engine: KvEngine;
  readonly source: StateSource;
  readonly encoders: Encoders;
  readonly hashes: StateHashes;
  readonly budget: TurnBudget;
  readonly tuning: StoreTuning;
  readonly clock: Clock | undefined;
}

/** A batch that is ready to be written. The index and the sessions have its changes already. */
export interface StagedBatch {
  readonly records: EngineBatch;
  readonly staged: StagedState;
  readonly tools: BatchTools;
  readonly applied: AppliedRecord;
  /** A result for each of the leading entries that it has. */
  readonly results: readonly (CommandResult | undefined)[];
  /**
   * Whether it changes users, members or alarms. A member that starts acts on these
   * before it has applied its log again (S6).
   */
  readonly changesRules: boolean;
}

/** Stages at least one entry. `configuration` is the membership after the last of `entries`. */
export function* stageBatch(
  entries: readonly StateEntry[],
  configuration: Configuration,
  before: AppliedRecord,
  { engine, source, encoders, hashes, budget, tuning, clock }: BatchBase,
): Steps<StagedBatch> {
  const records = engine.batch();
  const staged = new StagedState(before, source, encoders, records);
  const { unwritten, cache } = staged;
  const syncRecords = tuning.lookups.applySyncRecords;
  const { pause } = budget;
  const reader = new RecordReader({ engine, cache, tuning, clock, syncRecords, unwritten, pause });
  const tools = { records: reader, tuning, budget };
  const results: (CommandResult | undefined)[] = [];
  for (const entry of entries) {
    const { index, command } = entry;
    const applied = before.index + results.length;
    assert(index === applied + 1, 'entries are applied in order (R32)', { index, applied });
    if (entry.isConfChange === true) {
      assert(entry === entries.at(-1), 'a change of the membership ends its batch (R52)');
      evaluateConfChange(staged, command, configuration);
    }
    let result = command?.writeId && earlierResult(staged, command.writeId);
    if (command !== undefined && result === undefined) {
      const { revision, sessions } = staged;
      result = yield* evaluateCommand(staged, command, entry, tools);
      if (command.writeId) sessions.record(command.writeId, outcomeOf(result, revision), index);
    }
    results.push(result);
    if (hashes.isKept(index)) hashes.add(index, staged.stateHash());
    // Evaluation blocks the event loop, so reads and deletes end a batch well below the limit.
    if (staged.readBytes > tuning.batchLimits.bytesMax / 8) break;
  }
  const last = entries[results.length - 1] as StateEntry;
  const isAll = results.length === entries.length;
  const applied = staged.finish(
    last.index,
    last.term,
    isAll ? configuration : before.configuration,
  );
  const changesRules =
    staged.auth !== source.auth ||
    last.isConfChange === true ||
    staged.members !== source.members ||
    staged.alarms !== source.alarms;
  return { records, staged, tools, applied, results, changesRules };
}

/** An identified write is evaluated at most once (S54). Undefined if it is new. */
function earlierResult(
  { sessions, revision }: StagedState,
  writeId: WriteId,
): CommandResult | undefined {
  const known = sessions.lookUp(writeId);
  if (known === 'new') return undefined;
  if (known === 'expired') {
    mark('write of an expired session rejected');
    return { kind: 'failed', revision, error: sessionExpired('its session has expired') };
  }
  mark('repeated write not applied again');
  return { kind: 'repeat', outcome: known };
}
