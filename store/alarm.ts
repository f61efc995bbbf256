/**
 * Alarms are cluster-wide conditions that reject requests until they are cleared (S27, S52). They
 * are replicated, so all members reject the same commands. The member that raised one clears it.
 *
 * An operator can raise one too, which lasts until it is cleared by hand. It is stored under the
 * complement of the member ID that it names. No member has that ID, so none takes the alarm for its
 * own.
 */

/** `noSpace`: a member's data or index is full. `corrupt`: no majority has a verified state. */
export type AlarmKind = 'noSpace' | 'corrupt';

/** An alarm, identified by its kind and member. */
export interface Alarm {
  readonly kind: AlarmKind;
  /** The member that the alarm concerns, or that raised it. */
  readonly memberId: string;
}

/** The active alarms, without duplicates. */
export type Alarms = readonly Alarm[];

/** Whether an alarm of this kind is active for `memberId`, or for any member if that is omitted. */
export function hasAlarm(alarms: Alarms, kind: AlarmKind, memberId?: string): boolean {
  return alarms.some(
    (each) => each.kind === kind && (memberId === undefined || each.memberId === memberId),
  );
}

/** Returns `alarms` with `alarm` raised or cleared, or the same array if nothing changes. */
export function withAlarm(alarms: Alarms, alarm: Alarm, isRaised: boolean): Alarms {
  const { kind, memberId } = alarm;
  if (hasAlarm(alarms, kind, memberId) === isRaised) return alarms;
  if (isRaised) return [...alarms, { kind, memberId }];
  return alarms.filter((each) => each.kind !== kind || each.memberId !== memberId);
}

/** Converts a manual alarm to its stored form, and back. */
export function complementOf({ kind, memberId }: Alarm): Alarm {
  const complement = BigInt.asUintN(64, ~BigInt(`0x${memberId}`));
  return { kind, memberId: complement.toString(16).padStart(16, '0') };
}

/** The stored alarms that members have raised. A member's alarms are removed with it. */
export function automaticAlarms(stored: Alarms, members: ReadonlyMap<string, unknown>): Alarms {
  return stored.filter(({ memberId }) => members.has(memberId));
}

/** The stored alarms, with each manual one under the ID that it was raised with. */
export function shownAlarms(stored: Alarms, members: ReadonlyMap<string, unknown>): Alarms {
  return stored
    .map((alarm) => (members.has(alarm.memberId) ? alarm : complementOf(alarm)))
    .reduce<Alarms>((shown, alarm) => withAlarm(shown, alarm, true), []);
}

/**
 * Why a full store should accept a put (S59). A `deletion` step advances a deletion, and `upkeep`
 * keeps its controllers working. The caller bounds the growth.
 */
export type QuotaExemption = 'deletion' | 'upkeep';
