/** Checks the versions from one backup of a directory against the backups that are newer. */
import { createHash } from 'node:crypto';
import { bytesId } from '../../base/encoding/bytes';
import { BackupPast, spanOf } from './backup';
import type { DirectorySearch, Loss } from './backup-directory';
import { isTerminating, parentOf } from './kubernetes';
import { survey } from './survey';
import { intactVersion, type Version } from './versions';

/** Leaves out the keys of these losses. */
export async function* without(
  losses: readonly Loss[],
  versions: AsyncIterable<Version>,
): AsyncGenerator<Version> {
  const ids = new Set(losses.flatMap((each) => each.ids));
  for await (const version of versions) if (!ids.has(bytesId(version.key))) yield version;
}

/** Marks each version whose key has another last value in `newer`, which has the newest first. */
export async function* checkedAgainst(
  newer: readonly string[],
  versions: AsyncIterable<Version>,
  search: DirectorySearch,
): AsyncGenerator<Version> {
  const digests = new Map<string, string>();
  for (const file of newer) await addLastValues(file, digests, search);
  for await (const version of versions) {
    const last = digests.get(bytesId(version.key));
    const isOutdated = last !== undefined && last !== digestOf(version.value);
    yield isOutdated ? { ...version, wasRewritten: true } : version;
  }
}

function addLastValues(
  file: string,
  digests: Map<string, string>,
  { scope, obstacleOf, open }: DirectorySearch,
): Promise<void> {
  return open(file, async (backup) => {
    const past = new BackupPast(backup, scope);
    const found =
      parentOf(scope) === undefined
        ? { terminations: [] }
        : await survey(past, spanOf(backup), obstacleOf);
    for await (const stored of past.lastVersions()) {
      const id = bytesId(stored.keyValue.key);
      if (digests.has(id)) continue;
      const last = await intactVersion(scope, found, stored, stored.keyValue.modRevision);
      // What a termination has written is no value to go back to.
      if (last.isLate !== true && !isTerminating(scope, last))
        digests.set(id, digestOf(last.value));
    }
  });
}

function digestOf(value: Uint8Array): string {
  return createHash('sha256').update(value).digest('base64');
}
