/** Evaluates the entries of one batch in order, each identified write at most once (S54). */
import { assert } from '../../../base/assert';
import { mark } from '../../../base/mark';
import { outcomeOf, sessionExpired, type Command, type CommandResult } from '../../command';
import { LATEST_SCHEMA_VERSION, type Configuration, type StagedState } from '../../mvcc';
import type { RevisionEvents } from '../../watch';
import { isHashKept, type StateHashes } from '../integrity/state-hashes';
import type { BatchResult, StateEntry } from './batch-result';
import { evaluateConfChange, type Evaluate } from './evaluate';

/** How to evaluate a batch. */
export interface BatchEvaluation {
  /** The membership after the last entry. */
  readonly configuration: Configuration;
  readonly hashes: StateHashes;
  readonly evaluate: Evaluate;
  /** The batch ends after the entry with which its looked-up records exceed this size. */
  readonly bytesMax: number;
}

/** Stages the changes of leading entries, at least one, and returns a result for each. */
export function evaluateBatch(
  staged: StagedState,
  entries: readonly StateEntry[],
  { configuration, hashes, evaluate, bytesMax }: BatchEvaluation,
): Pick<BatchResult, 'results' | 'changes'> {
  const changes: RevisionEvents[] = [];
  const results: (CommandResult | undefined)[] = [];
  let previous = (entries[0] as StateEntry).index - 1;
  for (const entry of entries) {
    const { index, command, isConfChange } = entry;
    assert(index === previous + 1, 'entries of a batch are contiguous (R32)', { index, previous });
    previous = index;
    if (isConfChange === true) {
      assert(index === entries.at(-1)?.index, 'a change of the membership ends its batch (R52)');
      evaluateConfChange(staged, command, configuration);
    }
    if (entry.isQuotaExempt === true) staged.schema = LATEST_SCHEMA_VERSION;
    results.push(command && evaluateOnce(staged, command, entry, changes, evaluate));
    // During a sweep the hash still covers deleted keys.
    if (isHashKept(index) && staged.sweeps.sweeps.length === 0) {
      hashes.add(index, staged.stateHash());
    }
    if (staged.readBytes > bytesMax) break;
  }
  return { results, changes };
}

function evaluateOnce(
  staged: StagedState,
  command: Command,
  entry: StateEntry,
  changes: RevisionEvents[],
  evaluate: Evaluate,
): CommandResult {
  const { writeId } = command;
  if (writeId === undefined) return evaluate(staged, command, entry, changes);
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
  const result = evaluate(staged, command, entry, changes);
  sessions.record(writeId, outcomeOf(result, revision), entry.index);
  return result;
}
