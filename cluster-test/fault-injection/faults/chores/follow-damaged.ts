/** Uses a damaged single member as its clients would, and records the events to check. */
import { utf8 } from '../../../../base/encoding/bytes';
import { isStoreError, type Revision } from '../../../../store';
import { hasAlarm } from '../../../../store/alarm';
import type { KvClient } from '../../../../store/wire';
import { STATUSES_WITHOUT_ALARM_MAX } from '../../check/alarm-check';
import type { MemberEvent, ReadResult } from '../../check/alarm-check';
import { waitFor } from '../../harness/processes';
import type { SideMember } from '../../harness/side-member';
import type { Pair } from '../../load/bulk';
import { pause } from '../../load/notebook';

/** A member that has been damaged, and started if it was stopped. */
export interface Followed {
  readonly member: SideMember;
  readonly kv: KvClient;
  /** The acknowledged writes, oldest first. */
  readonly pairs: readonly Pair[];
  /** The name of the damaged file. */
  readonly table: string;
  /** Whether a client goes on writing new keys. */
  readonly isWriting: boolean;
  /** When the keys are first read. */
  readonly delayMs: number;
}

/** Damage to what nothing reads may stay hidden for an hour. */
const STATUSES_UNNOTICED_MAX = 120;
/** A member that has raised the alarm must respond so often afterwards. */
const STATUSES_UNDER_ALARM = 10;
const LOOK_MS = 100;

/** Resolves when it has exited, has stayed up under the alarm, or has long noticed nothing. */
export async function followDamaged(followed: Followed): Promise<readonly MemberEvent[]> {
  const { member, kv, isWriting, delayMs } = followed;
  const events: MemberEvent[] = member.wasReady ? [{ kind: 'serving' }] : [];
  let readAtMs = performance.now() + delayMs;
  let isFound = false;
  let alarms = 0;
  for (let left = STATUSES_UNNOTICED_MAX; left > 0 && member.ownEnd === undefined; left--) {
    if (isWriting) {
      const key = utf8(`/new/${events.push({ kind: 'write' })}`);
      // Its outcome is not judged: writes fail under the alarm, and may wait before it.
      kv.optimisticPut(key, key, 0 as Revision).catch(() => undefined);
    }
    if (!isFound && member.logged(/is corrupt/) > 0) {
      isFound = true;
      events.push({ kind: 'found' });
      left = STATUSES_WITHOUT_ALARM_MAX + STATUSES_UNDER_ALARM;
    }
    const status = await kv.status().catch(() => undefined);
    // Otherwise a member that hangs would cost a timeout for each status and each key.
    if (status === undefined && !(await responds(followed))) break;
    const isRaised = hasAlarm(status?.alarms ?? [], 'corrupt');
    if (status !== undefined) events.push({ kind: 'status', hasAlarm: isRaised });
    if (isRaised && ++alarms === STATUSES_UNDER_ALARM) break;
    if (performance.now() > readAtMs) {
      readAtMs = Infinity;
      events.push(...(await readAll(followed)));
    }
    await pause(LOOK_MS);
  }
  events.push(...(await readAll(followed)));
  return member.ownEnd === undefined ? events : [...events, { kind: 'exited', how: member.ownEnd }];
}

/** Resolves with false if it has exited. Rejects if it stays silent. */
async function responds({ member, kv }: Followed): Promise<boolean> {
  await waitFor(`${member.name} responds or exits`, async () => {
    if (member.ownEnd === undefined) await kv.status();
  });
  return member.ownEnd === undefined;
}

async function readAll(followed: Followed): Promise<readonly MemberEvent[]> {
  const events: MemberEvent[] = [];
  for (const [key, last] of new Map(followed.pairs)) {
    if (followed.member.ownEnd !== undefined) break;
    events.push({ kind: 'read', key, result: await read(followed, key, last) });
  }
  return events;
}

async function read(
  { kv, pairs, table }: Followed,
  key: string,
  last: Buffer,
): Promise<ReadResult> {
  try {
    const { keyValue } = await kv.get(utf8(key), { serializable: true });
    if (keyValue === undefined) return 'staleOrMissing';
    if (last.equals(keyValue.value)) return 'right';
    const isOlder = pairs.some(([each, value]) => each === key && value.equals(keyValue.value));
    return isOlder ? 'staleOrMissing' : 'neverWritten';
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return error.message.includes(table) ? 'needsTable' : 'failed';
  }
}
