/** Converts store responses to the checkers' types. */
import { fromUtf8 } from '../../../base/encoding/bytes';
import type { KeyValue, WatchEvent } from '../../../store/kv';
import type { KeyState, WatchedEvent } from '../../fault-injection/check/revision-order';

/** Converts a `KeyValue` to the checkers' `KeyState`. */
export function seenState(keyValue: KeyValue): KeyState;
/** Passes undefined through. */
export function seenState(keyValue: KeyValue | undefined): KeyState | undefined;
export function seenState(keyValue: KeyValue | undefined): KeyState | undefined {
  if (keyValue === undefined) return undefined;
  const { value, createRevision, modRevision, version } = keyValue;
  return { value: fromUtf8(value), createRevision, modRevision, version };
}

/** Converts watch events to the checkers' `WatchedEvent`. */
export function seenEvents(events: readonly WatchEvent[]): WatchedEvent[] {
  return events.map(({ kind, keyValue, previous }) => ({
    kind,
    key: fromUtf8(keyValue.key),
    revision: keyValue.modRevision,
    state: kind === 'put' ? seenState(keyValue) : undefined,
    previous: seenState(previous),
  }));
}
