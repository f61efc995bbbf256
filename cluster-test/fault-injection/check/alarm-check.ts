/**
 * Checks what a single member does about a damaged table (docs/store/guarantees.md, "Corruption").
 * It may refuse to start. But once it serves, it stays up, raises the `corrupt` alarm when it has
 * found the damage, and goes on serving serializable reads.
 */
import { Violation } from './violation';

/** What was seen of the member since the damage. */
export type MemberEvent =
  | { readonly kind: 'serving' }
  | { readonly kind: 'exited'; readonly how: string }
  /** A client has sent a write. */
  | { readonly kind: 'write' }
  /** The member has logged that its state is corrupt. */
  | { readonly kind: 'found' }
  | { readonly kind: 'status'; readonly hasAlarm: boolean }
  /** A serializable read of a key whose last write was acknowledged. */
  | { readonly kind: 'read'; readonly key: string; readonly result: ReadResult };

/** `needsTable`: it failed with an error that names the damaged table. */
export type ReadResult = 'right' | 'needsTable' | 'failed' | 'staleOrMissing' | 'neverWritten';

/** When the damage was done. */
export type DamageTime = 'atRest' | 'running';

/** The alarm is one write. A member that responds this often without it is not merely slow. */
export const STATUSES_WITHOUT_ALARM_MAX = 200;

const ALARM = 'a single member raises an alarm instead of exiting';
const SALVAGE = 'a damaged single member serves what it can read';
/** LevelDB trusts its own structures, so damage that no check has seen yet may crash it. */
const CRASH = /^killed by SIG(ABRT|SEGV|BUS)/;

/** Judges all events of one member, oldest first. */
export function checkAlarm(
  time: DamageTime,
  events: readonly MemberEvent[],
): Violation | undefined {
  const exit = after(events, ({ kind }) => kind === 'serving').find(
    (event) => event.kind === 'exited',
  );
  if (exit !== undefined) {
    if (time === 'running' && CRASH.test(exit.how)) return undefined;
    // A committed write cannot be skipped, so one that needs the damaged part ends the member.
    if (exit.how.includes('is corrupt') && mayHaveAcceptedWrite(events)) return undefined;
    return new Violation(ALARM, `it served, and then exited: ${exit.how}`);
  }
  const silent = after(events, ({ kind }) => kind === 'found').filter(
    (event) => event.kind === 'status' && !event.hasAlarm,
  );
  if (silent.length > STATUSES_WITHOUT_ALARM_MAX) {
    return new Violation(ALARM, `it found the damage, but ${silent.length} statuses had no alarm`);
  }
  return checkReads(time, events);
}

function mayHaveAcceptedWrite(events: readonly MemberEvent[]): boolean {
  const first = events.find((event) => event.kind === 'write' || isAlarm(event));
  return first?.kind === 'write';
}

function isAlarm(event: MemberEvent): boolean {
  return event.kind === 'status' && event.hasAlarm;
}

function checkReads(time: DamageTime, events: readonly MemberEvent[]): Violation | undefined {
  for (const event of events) {
    if (event.kind !== 'read') continue;
    if (event.result === 'neverWritten') {
      return new Violation(SALVAGE, `${event.key} had a value that was never written to it`);
    }
    if (event.result === 'staleOrMissing') {
      return new Violation(SALVAGE, `${event.key} was missing or stale, without an error`);
    }
  }
  const reads = after(events, isAlarm).filter((event) => event.kind === 'read');
  if (reads.length === 0 || reads.some(({ result }) => result === 'right')) return undefined;
  // After a start, a table fails every read that may use it. Once it is merged, that is every read.
  if (time === 'atRest' && reads.every(({ result }) => result === 'needsTable')) return undefined;
  return new Violation(SALVAGE, `under the alarm, all ${reads.length} serializable reads failed`);
}

function after(
  events: readonly MemberEvent[],
  isFirst: (event: MemberEvent) => boolean,
): readonly MemberEvent[] {
  const index = events.findIndex(isFirst);
  return index < 0 ? [] : events.slice(index + 1);
}
