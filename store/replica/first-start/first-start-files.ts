/**
 * What a first start leaves in the directory for the replica, and for itself after a crash.
 *
 *   healing-id         a healing member's new ID, from before it changes the cluster until its WAL
 *                      exists. It tells the member's role, and that this ID has no votes to forget.
 *   first-start.json   the ID for a founder's WAL, until that exists, and the logs of the other
 *                      members as they were at the first start
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { areLogMarks, markIn, type LogMarks } from '../../../base/log-marks';
import type { Disk } from '../../../base/ports/disk';
import { logMark } from '../../../raft/service';
import type { ReplicaConfig } from '../replica-options';

const HEALING_ID = 'healing-id';
/** Holds a {@link FirstStartRecord}. */
export const FIRST_START_FILE = 'first-start.json';

/** The content of `first-start.json`. */
export interface FirstStartRecord {
  readonly clusterId: string;
  readonly memberId: string;
  /** A second WAL with this ID would pass for the first, and could vote twice (R66). */
  readonly unusedLogId?: string | undefined;
  readonly logs: LogMarks;
}

export function writeHealingId(disk: Disk, memberId: string): Promise<void> {
  return disk.replaceFile(HEALING_ID, utf8(memberId));
}

export async function readHealingId(disk: Disk): Promise<string | undefined> {
  const bytes = await disk.readFile(HEALING_ID);
  return bytes && fromUtf8(bytes);
}

export function writeFirstStart(disk: Disk, record: FirstStartRecord): Promise<void> {
  return disk.replaceFile(FIRST_START_FILE, utf8(`${JSON.stringify(record)}\n`));
}

/** The cluster in which an earlier start has begun to replace the member. */
export async function readHealingClusterId(disk: Disk): Promise<string | undefined> {
  const record = await readRecord(disk);
  return (await readHealingId(disk)) === undefined ? undefined : record?.clusterId;
}

/** Ignores a damaged file, and that of another member. */
export async function readFirstStart(
  disk: Disk,
  { clusterId, memberId }: Pick<FirstStartRecord, 'clusterId' | 'memberId'>,
): Promise<FirstStartRecord | undefined> {
  const record = await readRecord(disk);
  return record?.clusterId === clusterId && record.memberId === memberId ? record : undefined;
}

async function readRecord(disk: Disk): Promise<FirstStartRecord | undefined> {
  const bytes = await disk.readFile(FIRST_START_FILE);
  return bytes && parseRecord(fromUtf8(bytes));
}

/** Whether the file's text shows a founder that has offered a log, and has yet to create it. */
export function showsUnusedLog(text: string | undefined): boolean {
  return text !== undefined && parseRecord(text)?.unusedLogId !== undefined;
}

function parseRecord(text: string): FirstStartRecord | undefined {
  try {
    const record = JSON.parse(text) as FirstStartRecord;
    const isWhole = areLogMarks(record.logs);
    return isWhole && /^([0-9a-f]{16})?$/.test(record.unusedLogId ?? '') ? record : undefined;
  } catch {
    // The file is written atomically, so this is damage. The member table has the logs too.
    return undefined;
  }
}

/** What a replica takes from these files. */
export interface FirstStartFiles {
  /** Whether it may create its WAL, although its name has run before. */
  readonly isHealing: boolean;
  readonly newLogId: string | undefined;
  /**
   * Withdraws both permissions, and must finish before the member sends its first message. Resolves
   * with the logs that were agreed on for the log `logId`.
   */
  onLogOpened(logId: string): Promise<LogMarks>;
}

/** Reads the files at a replica's start. */
export async function openFirstStart(
  disk: Disk,
  own: Pick<ReplicaConfig, 'clusterId' | 'memberId' | 'isJoining'>,
): Promise<FirstStartFiles> {
  const isHealing = own.isJoining === true && (await readHealingId(disk)) === own.memberId;
  const record = await readFirstStart(disk, own);
  return {
    isHealing,
    newLogId: record?.unusedLogId,
    onLogOpened: async (logId) => {
      if (record?.unusedLogId !== undefined) {
        await writeFirstStart(disk, { ...record, unusedLogId: undefined });
      }
      if (isHealing) {
        await disk.remove(HEALING_ID);
        await disk.syncDirectory('');
      }
      const { logs = [] } = record ?? {};
      const agreed = markIn(logs, own.memberId);
      // The file may have outlasted the WAL that it was written for.
      return agreed === undefined || agreed === logMark({ ...own, logId }) ? logs : [];
    },
  };
}
