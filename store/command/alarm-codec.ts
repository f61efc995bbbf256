/** The command about alarms as bytes of the log (`store.proto`), by hand as in `codec.ts`. */
import { NO_ID } from '../../base/encoding/hex-id';
import type { ProtoWriter } from '../../base/encoding/proto-writer';
import type { ProtoReader } from '../../base/encoding/protobuf';
import type { CommandBody } from './command';

type AlarmBody = Extract<CommandBody, { kind: 'alarm' }>;

/** Its field in a command. */
export const ALARM_FIELD = 40;

/** By their numbers in the enumeration, from 1 on. */
const KINDS = ['noSpace', 'corrupt'] as const;

/** Writes the body. */
export function writeAlarm(writer: ProtoWriter, { alarm, isRaised }: AlarmBody): void {
  writer.message(ALARM_FIELD, (nested) => {
    nested
      .counter(1, KINDS.indexOf(alarm.kind) + 1)
      .id(2, alarm.memberId)
      .flag(3, isRaised);
  });
}

/** Reads the body; throws a `RangeError` for what it does not know. */
export function readAlarm(reader: ProtoReader): AlarmBody {
  let number = 0;
  let memberId = NO_ID;
  let isRaised = false;
  while (reader.next()) {
    if (reader.field === 1) number = reader.counter();
    else if (reader.field === 2) memberId = reader.id();
    else if (reader.field === 3) isRaised = reader.flag();
    else reader.refuse('an alarm');
  }
  const kind = KINDS[number - 1];
  if (kind === undefined) throw new RangeError(`Cannot decode an alarm: received kind ${number}`);
  return { kind: 'alarm', isRaised, alarm: { kind, memberId } };
}
