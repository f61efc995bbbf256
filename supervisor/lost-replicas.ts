/** Stops a `keelson up` that has lost what it needs to serve, and names what remains (S68). */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { quoteForShell } from '../base/encoding/shell';
import { CommandError } from '../base/failure';
import { REJECTED_FILE } from '../raft/service/rejected-file';
import {
  readOptionalFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { checkMemberDirectory, lacksData } from '../setup/data-dir/member-file';
import type * as Earlier from '../backup/read/earlier-backups';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { restoreFlags } from './restore-advice';

/** Each replica would only report its own loss, and knows neither the others nor the backups. */
export async function rejectLostMajority(
  { clusterId, members }: ClusterFile,
  paths: DataPaths,
  { backupDir, selfHeal }: Pick<ClusterOptions, 'backupDir' | 'selfHeal'>,
): Promise<void> {
  const started = members.filter(({ hasStarted }) => hasStarted).map(({ name }) => name);
  const lost = started.filter((name) => lacksData(paths.member(name)));
  if (2 * lost.length <= members.length) return;
  // Self-healing asks the remaining members, which know who votes.
  if (selfHeal === true && lost.length < members.length) return;
  // The data may be one level down.
  for (const name of await readdir(paths.root)) {
    if (lost.includes(name)) checkMemberDirectory(paths.member(name), 'rejected');
  }
  const kept = started.filter((name) => !lost.includes(name)).map((name) => paths.member(name));
  const backup = await findBackup(backupDir, clusterId);
  const steps = [
    ...kept.map(
      (directory) =>
        `To go on with what ${directory} has, which may lack the latest writes, run keelson ` +
        `snapshot restore ${quoteForShell(directory)} ${restoreFlags(paths.root)}.`,
    ),
    ...(backup === undefined
      ? []
      : [
          `To go on with a backup, add ${restoreFlags(paths.root)} to keelson snapshot restore ${backup}`,
        ]),
  ];
  throw new CommandError(
    [
      `The data of ${lost.join(', ')} is missing from ${paths.root}, so the cluster cannot start. ` +
        'If a volume is missing, mount it. To start empty on purpose, use a new --data-dir.',
      ...(steps.length > 0
        ? steps
        : [
            'If the data is lost, only a backup can help: run keelson snapshot restore FILE ' +
              `${restoreFlags(paths.root)}.`,
          ]),
    ].join(' '),
  );
}

/** Call this before a cluster is created, whose new ID would not fit the replicas. */
export async function rejectOrphanedReplicas(paths: DataPaths): Promise<void> {
  const names = (await readdir(paths.root)).filter((name) => /^replica-\d+$/.test(name)).sort();
  const directory = names.map((name) => paths.member(name)).find((each) => !lacksData(each));
  if (directory === undefined) return;
  throw new CommandError(
    `${paths.cluster} is missing, but ${directory} has data. Put that file back. If it is lost, ` +
      `run keelson snapshot restore ${quoteForShell(directory)} ${restoreFlags(paths.root)}. ` +
      'keelson verify shows if another replica has later writes.',
  );
}

/** Replicas may be rejected after they were ready. No restart changes that (R71, R72). */
export function rejectRejectedMajority({ members }: ClusterFile, paths: DataPaths): void {
  const rejected = members.flatMap(({ name }) => {
    const verdict = readOptionalFile(join(paths.member(name), REJECTED_FILE));
    return verdict === undefined ? [] : [{ name, verdict: verdict.trim() }];
  });
  const [first] = rejected;
  if (first === undefined || 2 * rejected.length <= members.length) return;
  const names = rejected.map(({ name }) => name).join(', ');
  throw new CommandError(`${names} are rejected by their peers. ${first.name}: ${first.verdict}`);
}

async function findBackup(
  directory: string | undefined,
  clusterId: string,
): Promise<string | undefined> {
  if (directory === undefined) return undefined;
  const { earlierBackupFinder } = require('../backup/read/earlier-backups') as typeof Earlier;
  const search = earlierBackupFinder(directory, { clusterId, name: '', members: [] });
  // The loss is the error to report, even if the backups' volume is missing too.
  return search().catch(() => undefined);
}
