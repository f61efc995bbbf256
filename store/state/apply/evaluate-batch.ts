/** Evaluates the entries of one batch in order, each identified write at most once (S54). */
import { assert } from '../../../base/assert';
import { mark } from '../../../base/mark';
import { outcomeOf, sessionExpired, type Command, type CommandResult } from '../../command';
import type { Configuration, StagedState } from '../../mvcc';
import type { RevisionEvents } from '../../watch';
import { isHashKept, type StateHashes } from '../integrity/state-hashes';
import type { ApplyOutcome, StateEntry } from './apply-outcome';
import { evaluateCommand, evaluateConfChange } from './evaluate';

/** Stages the changes of `entries`; `configuration` is the membership after the last of them. */
export function evaluateBatch(
  staged: StagedState,
  entries: readonly StateEntry[],
  configuration: Configuration,
  hashes: StateHashes,
): Pick<ApplyOutcome, 'results' | 'changes'> {
  const changes: RevisionEvents[] = [];
  let previous = (entries[0] as StateEntry).index - 1;
  const results = entries.map((entry) => {
    const { index, command, isConfChange } = entry;
    assert(index === previous + 1, 'entries of a batch are contiguous (R32)', { index, previous });
    previous = index;
    if (isConfChange === true) {
      assert(index === entries.at(-1)?.index, 'a change of the membership ends its batch (R52)');
      evaluateConfChange(staged, command, configuration);
    }
    const result = command && evaluateOnce(staged, command, entry, changes);
    if (isHashKept(index)) hashes.add(index, staged.stateHash());
    return result;
  });
  return { results, changes };
}

function evaluateOnce(
  staged: StagedState,
  command: Command,
  entry: StateEntry,
  changes: RevisionEvents[],
): CommandResult {
  const { writeId } = command;
  if (writeId === undefined) return evaluateCommand(staged, command, entry, changes);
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
  const result = evaluateCommand(staged, command, entry, changes);
  sessions.record(writeId, outcomeOf(result, revision), entry.index);
  return result;
}
