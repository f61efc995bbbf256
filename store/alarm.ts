/**
 * Alarms: states of the whole cluster that refuse requests until they are over (S27, S52). They are
 * replicated, so every member refuses the same commands; whoever raised one clears it again.
 */

/** `noSpace`: a member is over its quota. `corrupt`: no majority has a verified state. */
export type AlarmKind = 'noSpace' | 'corrupt';

/** One alarm. */
export interface Alarm {
  readonly kind: AlarmKind;
  /** Whom it is about, or who raised it. */
  readonly memberId: string;
}

/** All alarms that are up, each once. */
export type Alarms = readonly Alarm[];

/** Whether one of this kind is up, of `memberId` or, without it, of anybody. */
export function hasAlarm(alarms: Alarms, kind: AlarmKind, memberId?: string): boolean {
  return alarms.some(
    (each) => each.kind === kind && (memberId === undefined || each.memberId === memberId),
  );
}

/** `alarms` with `alarm` up or cleared; the same table if it was so already. */
export function withAlarm(alarms: Alarms, alarm: Alarm, isRaised: boolean): Alarms {
  const { kind, memberId } = alarm;
  if (hasAlarm(alarms, kind, memberId) === isRaised) return alarms;
  if (isRaised) return [...alarms, { kind, memberId }];
  return alarms.filter((each) => each.kind !== kind || each.memberId !== memberId);
}
