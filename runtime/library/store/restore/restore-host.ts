/** Runs `restoreStore` in a helper, which keeps LevelDB out of the program and may sync. */
import { join } from 'node:path';
import { CommandError } from '../../../../base/failure';
import { raftError } from '../../../../raft';
import { storeError } from '../../../../store';
import { revisionAtTime } from '../../../../store/first-revision';
import type { RestorePlan } from '../../../../backup/state/restore';
import { restoreInto, writeMember, type NewMember } from '../../../../backup/restore/restore';
import { memberIdOf } from '../../../../setup/data-dir/data-directory';
import { blocksNewMember } from '../../../../setup/data-dir/member-file';
import type { RestoredStore } from './contract';
import { failureOf, type Failure } from '../member/failure';

/** The checked arguments of `restoreStore`, as plain data. */
export interface RestoreTask {
  readonly path: string;
  readonly directory: string;
  readonly id: string;
  readonly members: Readonly<Record<string, string>>;
  readonly cluster: string;
  readonly restoredAtMs: number;
  readonly bumpRevision: number | undefined;
}

type Restored = RestoredStore & { readonly warnings: readonly string[] };

/** The calls that the program makes. */
export class RestoreHost {
  readonly #aborted = new AbortController();

  /** After a failure, the directory is as it was. */
  restore(task: RestoreTask): Promise<Restored | Failure> {
    return restoreMember(task, this.#aborted.signal).catch((error: unknown) =>
      failureOf(error instanceof CommandError ? storeError('STORE_INVALID', error.message) : error),
    );
  }

  /** Ends the restore at its next piece. */
  abort(): void {
    this.#aborted.abort();
  }
}

async function restoreMember(task: RestoreTask, signal: AbortSignal): Promise<Restored> {
  const { path, directory, id, members, cluster, bumpRevision, restoredAtMs } = task;
  const onProgress = (): void => signal.throwIfAborted();
  const requireRoom = (names: readonly string[]): void => requireNoStore(directory, names);
  const settings = { path, dataDir: directory, bumpRevision, restoredAtMs, tokenSeed: cluster };
  const { clusterId, first, keys, warnings } = await restoreInto(
    directory,
    { ...settings, onProgress, requireRoom },
    async ({ root }, plan) => {
      requireCurrentTime(task, plan);
      const identify: NewMember['identify'] = () =>
        identityOf(task, [plan.revision, plan.digest()]);
      const memberCount = Object.keys(members).length;
      const member = { name: id, directory: root, memberCount, isEmbedded: true, identify };
      // Deferred, so that two copies of this directory cannot pass for one member (R66).
      await writeMember(member, plan, 'deferred', onProgress);
      return { ...identify(), first: plan.revision };
    },
  );
  return { clusterId, revision: first, keys, warnings };
}

/** The revision follows from the time, unless that is not above the backup's revision. */
function requireCurrentTime(task: RestoreTask, plan: RestorePlan): void {
  const revision = revisionAtTime(task.restoredAtMs, plan.revision);
  if (task.bumpRevision !== undefined || plan.revision === revision) return;
  throw new CommandError(
    `The revision of ${task.path} is not below the one that "restoredAt" gives (${revision}). ` +
      'Pass the current time, or else "bumpRevision".',
  );
}

/**
 * The cluster's ID depends on all that members must agree on. So they reject the old cluster, an
 * earlier restore, and a member that was restored from another backup or with other addresses.
 */
function identityOf(
  { id, members, cluster, restoredAtMs }: RestoreTask,
  state: readonly unknown[],
): ReturnType<NewMember['identify']> {
  const listed = Object.entries(members).sort(([a], [b]) => (a < b ? -1 : 1));
  const clusterId = memberIdOf(cluster, JSON.stringify([listed, restoredAtMs, state]));
  return {
    clusterId,
    memberId: memberIdOf(clusterId, id),
    members: listed.map(([name, address]) => ({
      memberId: memberIdOf(clusterId, name),
      name,
      address,
    })),
  };
}

/** As for `openStore`, the directory may hold other files of the project. */
function requireNoStore(directory: string, names: readonly string[]): void {
  const name = names.find((each) => blocksNewMember(directory, each));
  if (name === undefined) return;
  throw raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `Cannot restore into ${directory}: ${join(directory, name)} is in the way, and nothing was ` +
      'changed. If the backup is to replace the store there, close it and move its files aside.',
  );
}
