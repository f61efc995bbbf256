/**
 * Turns leading entries into the records of one engine batch, without writing it. Commands on
 * single keys are evaluated synchronously.
 */
import { assert } from '../../../base/assert';
import type { Steps } from '../../../base/async/steps';
import { mark } from '../../../base/mark';
import { outcomeOf, sessionExpired, type CommandResult } from '../../command';
import type { EngineBatch } from '../../engine';
import { LATEST_SCHEMA_VERSION, StagedState, USUAL_SCHEMA_VERSION } from '../../mvcc';
import type { Configuration, Encoders } from '../../mvcc';
import type { WriteId } from '../../write-id';
import type { StateHashes } from '../integrity/state-hashes';
import { putPosition, type StoredPosition } from '../sweep/stored-position';
import type { BatchResult, StateEntry } from './batch-result';
import type { StoredState } from './command-source';
import { NEEDS_NEXT_BATCH } from './engine-lag';
import { evaluateCommand, evaluateConfChange } from './evaluate';

/** The state before a batch, and the tools to evaluate it. */
export interface BatchBase extends StoredState, StoredPosition {
  readonly encoders: Encoders;
  readonly hashes: StateHashes;
}

/** A batch that is ready to be written. */
export interface StagedBatch {
  readonly records: EngineBatch;
  readonly staged: StagedState;
  readonly position: StoredPosition;
  readonly outcome: BatchResult;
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
  base: BatchBase,
): Steps<StagedBatch> {
  const { encoders, hashes, tuning, lookups } = base;
  const records = base.engine.batch();
  const staged = new StagedState(base, base.source, encoders, records);
  const results: (CommandResult | undefined)[] = [];
  for (const entry of entries) {
    const { index, command } = entry;
    const applied = base.applied.index + results.length;
    assert(index === applied + 1, 'entries are applied in order (R32)', { index, applied });
    if (lookups.needsPrefetch(entry)) yield () => lookups.prefetch(entries.slice(results.length));
    if (entry.isConfChange === true) {
      assert(entry === entries.at(-1), 'a change of the membership ends its batch (R52)');
      evaluateConfChange(staged, command, configuration);
    }
    let result = command?.writeId && earlierResult(staged, command.writeId);
    if (command !== undefined && result === undefined) {
      const { length } = records;
      const { revision, sessions } = staged;
      try {
        result = yield* evaluateCommand(staged, command, entry, base);
      } catch (error) {
        if (error !== NEEDS_NEXT_BATCH) throw error;
        assert(records.length === length, 'an abandoned command has staged nothing');
        mark('command moved to the next batch');
        break;
      }
      if (command.writeId) sessions.record(command.writeId, outcomeOf(result, revision), index);
    }
    results.push(result);
    const hasSweep = staged.sweeps !== base.sweeps;
    if (hasSweep || hashes.isKept(index)) hashes.add(index, staged.stateHash(), staged.sweeps);
    // Later commands would still see the keys of a sweep. Evaluation blocks the event loop, so
    // lookups of large values end a batch well below the limit.
    if (hasSweep || staged.readBytes > tuning.batchLimits.bytesMax / 8) break;
  }
  const last = entries[results.length - 1] as StateEntry;
  const isAll = results.length === entries.length;
  const applied = staged.finish(
    last.index,
    last.term,
    isAll ? configuration : base.applied.configuration,
  );
  const needed = entries.some(isLarge) ? LATEST_SCHEMA_VERSION : USUAL_SCHEMA_VERSION;
  const position = { applied, schema: Math.max(base.schema, needed), sweeps: staged.sweeps };
  putPosition(encoders.writer, records, base, position);
  const outcome = {
    entries: isAll ? entries : entries.slice(0, results.length),
    results,
    changes: staged.changes,
    sweeps: staged.sweeps.sweeps.slice(base.sweeps.sweeps.length),
    revision: applied.revision,
    compactRevision: applied.compactRevision,
    appliedIndex: applied.index,
  };
  const { source } = base;
  const changesRules =
    staged.auth !== source.auth ||
    last.isConfChange === true ||
    staged.members !== source.members ||
    staged.alarms !== source.alarms;
  return { records, staged, position, outcome, changesRules };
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

function isLarge({ command }: StateEntry): boolean {
  return command?.kind === 'txn' && command.isLarge === true;
}
