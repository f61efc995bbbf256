/** Converts store responses to the checkers' types. */
import { fromUtf8 } from '../../../base/encoding/bytes';
import type { KeyValue, WatchEvent } from '../../../store/kv';
import type { KeyState, WatchedEvent } from '../../fault-injection/check/revision-order';
import type { ObservedMember } from './observed-member';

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

/** Lists all of one member's keys with a serializable read. */
export async function storedBy({ replica }: ObservedMember): Promise<Map<string, KeyState>> {
  const range = { start: new Uint8Array(0), end: undefined };
  const list = await replica?.kv.list(range, { serializable: true });
  return new Map((list?.keyValues ?? []).map((each) => [fromUtf8(each.key), seenState(each)]));
}
