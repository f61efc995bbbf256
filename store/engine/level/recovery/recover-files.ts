/**
 * Prepares a LevelDB directory for opening, so that it yields a prefix of its batches whichever
 * unsynced pages and directory changes were lost (S3). LevelDB 1.20 does not ensure that itself:
 *
 *   it does not sync                                  so recovery
 *   its first manifest                                starts an empty database again
 *   CURRENT's rename, before it deletes older files   moves CURRENT to a newer, complete manifest
 *   a new file's name, before the manifest has it     drops that change, like a torn one
 *   a log, and it replays what follows a hole         cuts the logs at the first missing batch
 *
 * LevelDB deletes the files that a change replaces only after it has synced the change. So a change
 * is dropped only if they all exist; otherwise synced data is damaged. The Raft log has the entries
 * of every batch that is not in a table (S4). Each step can be interrupted and repeated.
 */
import { viewOf } from '../../../../base/encoding/bytes';
import { hasCode } from '../../../../base/error';
import type { Logger } from '../../../../base/ports/logger';
import { fileName, numberOf, type LevelFiles } from '../level-files';
import { LevelManifest, type LevelTable } from '../formats/manifest';
import type { LevelRecord } from '../formats/records';

/** Describes an empty database, and is replaced before the first write. */
const FIRST_MANIFEST = 'MANIFEST-000001';
/** A batch starts with the u64 sequence number of its first change, and a u32 count of changes. */
const BATCH_COUNT_AT = 8;

/** The files of the database according to the first `end` bytes of the manifest `name`. */
interface Version {
  readonly name: string;
  readonly manifest: LevelManifest;
  readonly end: number;
}

/** What recovery has left. */
export interface Recovered {
  readonly tables: ReadonlyMap<number, LevelTable>;
  /** The sequence number of the last change in the logs, or 0 if they are empty. */
  readonly loggedSequence: number;
}

/**
 * Recovers a directory that no process has open. Throws `STORE_CORRUPT`. It verifies only the
 * tables that decide which version is kept.
 */
export async function recoverLevelFiles(files: LevelFiles, logger: Logger): Promise<Recovered> {
  const current = await files.current();
  const newer = numbered(await files.names(), /^MANIFEST-\d+$/).filter(
    (name) => current !== undefined && numberOf(name) > numberOf(current),
  );
  const version = (await newerVersion(files, newer)) ?? (await currentVersion(files, current));
  if (version === undefined) {
    await files.remove(['CURRENT']);
  } else {
    await cutFile(files, version.name, version.end, logger);
    if (version.name !== current) await files.setCurrent(version.name);
  }
  // LevelDB reuses the numbers of abandoned files, which the next power cut could bring back.
  await files.remove(newer.filter((name) => name !== version?.name));
  const tables = numbered(await files.names(), /^\d+\.ldb$/);
  await files.remove(
    tables.filter((name) => version?.manifest.tables.has(numberOf(name)) === false),
  );
  const loggedSequence = await cutLogs(files, version?.manifest.logNumber ?? 0, logger);
  return { tables: version?.manifest.tables ?? new Map(), loggedSequence };
}

/** What an earlier open wrote completely, although CURRENT does not name it. */
async function newerVersion(
  files: LevelFiles,
  names: readonly string[],
): Promise<Version | undefined> {
  for (const name of [...names].reverse()) {
    const version = await completeVersion(files, name, 'all');
    if (version !== undefined) return version;
  }
  return undefined;
}

/** Undefined if the creation of the database has not finished. */
async function currentVersion(
  files: LevelFiles,
  name: string | undefined,
): Promise<Version | undefined> {
  if (name === undefined) return undefined;
  if (name === FIRST_MANIFEST && !(await files.hasTables())) return undefined;
  const complete = await completeVersion(files, name, 'new');
  if (complete !== undefined) return complete;
  const { changes, size } = await readChanges(files, name);
  if (size === undefined) throw files.damaged(`file ${name} is missing`);
  const version = versionOf(name, changes);
  if (version.end < size)
    throw files.damaged(`file ${name}: invalid record at byte ${version.end}`);
  const { logNumber } = version.manifest;
  const logs = (await files.logs()).map(numberOf);
  // Its batches may be in a table that the manifest has lost.
  if (!logs.includes(logNumber) && logs.some((number) => number > logNumber)) {
    throw files.damaged(`file ${name} is incomplete, or ${fileName(logNumber, 'log')} is missing`);
  }
  const names = new Set(await files.names());
  const lost = tablesOf(version).find((table) => !names.has(table));
  if (lost !== undefined) throw files.damaged(`file ${lost} is missing`);
  // Without any log, the tables alone are a prefix.
  return version;
}

/**
 * The version after the last readable change or the one before, if all its files exist and the
 * `checked` tables are intact. The new ones are those of a last change that could be dropped.
 */
async function completeVersion(
  files: LevelFiles,
  name: string,
  checked: 'all' | 'new',
): Promise<Version | undefined> {
  const names = new Set(await files.names());
  const { changes } = await readChanges(files, name);
  const before = versionOf(name, changes.slice(0, -1));
  const isComplete = (version: Version): boolean =>
    names.has(fileName(version.manifest.logNumber, 'log')) &&
    tablesOf(version).every((table) => names.has(table));
  const mayDrop = isComplete(before);
  const isChecked = ({ number }: LevelTable): boolean =>
    checked === 'all' || (mayDrop && !before.manifest.tables.has(number));
  for (const version of [versionOf(name, changes), before].filter(isComplete)) {
    try {
      for (const table of [...version.manifest.tables.values()].filter(isChecked)) {
        await files.checkTable(table, () => Promise.resolve());
      }
      return version;
    } catch (error) {
      // Up to 0.4.0, an abandoned table could come back under the name of a new one.
      if (!hasCode(error, 'STORE_CORRUPT')) throw error;
    }
  }
  return undefined;
}

async function readChanges(
  files: LevelFiles,
  name: string,
): Promise<{ readonly changes: readonly LevelRecord[]; readonly size: number | undefined }> {
  const changes: LevelRecord[] = [];
  return { changes, size: await files.readRecords(name, (record) => changes.push(record)) };
}

function versionOf(name: string, changes: readonly LevelRecord[]): Version {
  const manifest = new LevelManifest();
  for (const { bytes } of changes) manifest.apply(bytes);
  return { name, manifest, end: changes.at(-1)?.end ?? 0 };
}

function tablesOf({ manifest }: Version): string[] {
  return [...manifest.tables.keys()].map((number) => fileName(number, 'ldb'));
}

/**
 * Keeps the batches that follow the start of the log `first` without a gap. Only their sequence
 * numbers reveal a missing log, or one that lost its end between two records.
 */
async function cutLogs(files: LevelFiles, first: number, logger: Logger): Promise<number> {
  const logs = numbered(await files.names(), /^\d+\.log$/).filter(
    (name) => numberOf(name) >= first,
  );
  let next: bigint | undefined;
  for (const name of logs) {
    let keptBytes = 0;
    await files.readRecords(name, ({ bytes, end }) => {
      const batch = viewOf(bytes);
      const sequence = batch.getBigUint64(0, true);
      const isNext = next === undefined ? name === logs[0] : sequence === next;
      if (!isNext) return;
      next = sequence + BigInt(batch.getUint32(BATCH_COUNT_AT, true));
      keptBytes = end;
    });
    await cutFile(files, name, keptBytes, logger);
  }
  return next === undefined ? 0 : Number(next - 1n);
}

async function cutFile(
  files: LevelFiles,
  name: string,
  offset: number,
  logger: Logger,
): Promise<void> {
  const bytes = await files.cut(name, offset);
  if (bytes === 0) return;
  logger.warn('discarded the torn or damaged end of a state file', {
    file: name,
    offset,
    bytes,
  });
}

/** The names that match, in the order of their file numbers. */
function numbered(names: readonly string[], pattern: RegExp): string[] {
  return names.filter((name) => pattern.test(name)).sort((a, b) => numberOf(a) - numberOf(b));
}
