/**
 * The engine lacks the changes of the batch that is being staged. A command that would miss one
 * there is abandoned before it has staged anything, and begins the next batch.
 */
import type { KeyValue } from '../../kv';
import type { StagedState } from '../../mvcc';
import type { StoreTuning } from '../../tuning';

/** Thrown to abandon a command. One instance serves all, since a stack trace is costly. */
export const NEEDS_NEXT_BATCH = new Error('The command reads what its batch has changed');

/** Call it before reading from the engine the pairs that `isRead` selects, or any by default. */
export function requireInEngine(
  state: StagedState,
  { searchedKeysMax }: StoreTuning,
  isRead?: (pair: KeyValue) => boolean,
): void {
  const { changedKeys } = state;
  if (changedKeys.size === 0) return;
  if (isRead === undefined || changedKeys.size > searchedKeysMax) throw NEEDS_NEXT_BATCH;
  for (const { record, base: previous } of changedKeys.values()) {
    if (record !== undefined && isRead(record.keyValue)) throw NEEDS_NEXT_BATCH;
    if (previous !== undefined && isRead(previous.keyValue)) throw NEEDS_NEXT_BATCH;
  }
}
