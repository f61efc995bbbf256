/**
 * The engine records of active alarms. Only apply writes them.
 *
 *   key    78 ‖ u8(kind) ‖ u64(memberId)
 *   body   nothing
 */
import type { Alarm, Alarms } from '../alarm';
import { corrupt } from '../errors';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { alarmKey, alarmOfKey, NAMESPACE } from './keyspace';

/** A kind's number in keys is its position here, from 1. etcd uses the same numbers. */
const KINDS = ['noSpace', 'corrupt'] as const;

/** Writes the difference between the alarms before and after a batch. */
export function putAlarms(
  writer: RecordWriter,
  sink: RecordSink,
  before: Alarms,
  after: Alarms,
): void {
  if (before === after) return;
  for (const each of before) {
    if (!after.includes(each)) sink.delete(alarmKey(numberOf(each), each.memberId));
  }
  for (const each of after) {
    if (before.includes(each)) continue;
    writer.key(NAMESPACE.alarm).u8(numberOf(each)).id(each.memberId).body().putInto(sink);
  }
}

/** Checks and reads an alarm. */
export function decodeAlarm(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): Alarm {
  return decodeBody(location, engineKey, engineValue, () => {
    const { number, memberId } = alarmOfKey(engineKey);
    const kind = KINDS[number - 1];
    if (kind === undefined) throw corrupt(location, `unknown alarm type ${String(number)}`);
    return { kind, memberId };
  });
}

function numberOf({ kind }: Alarm): number {
  return KINDS.indexOf(kind) + 1;
}
