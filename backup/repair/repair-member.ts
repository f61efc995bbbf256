/**
 * Repairs a store's only member in place: salvages it, and restores that under the same IDs at a
 * raised revision (S97). So no revision is given out twice, and every watch ends.
 */
import { lstatSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { assert } from '../../base/assert';
import { CommandError } from '../../base/failure';
import { RealClock, RealDisk } from '../../base/node';
import { createLog } from '../../raft';
import { unusedPath } from '../../setup/data-dir/data-directory';
import { etcdPaths } from '../../setup/data-dir/etcd/identity';
import { readKnownPeers } from '../../setup/data-dir/known-peers';
import {
  lockMemberDirectory,
  readMemberFile,
  setMemberFileAside,
  writeMemberFile,
  type MemberFile,
} from '../../setup/data-dir/member-file';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';
import type { SalvageReport } from '../damaged/salvage-damaged';
import type { OnProgress } from '../file/progress';
import { withNewStorage } from '../offline/open-member';
import { identityOf, salvageLocked } from '../save/salvage';
import { walOptions } from '../state/offline-member';
import { undoInterruptedRepair } from '../state/repair-wal';
import { planRestore, restoreState } from '../state/restore';
import { continuationOf, type Continuation } from './sole-member';
import { buildRepair, cleanUp, isSwapping, swap, type OnRename } from './swap';

export interface RepairSettings {
  readonly allowAuthOff?: boolean | undefined;
  readonly onProgress?: OnProgress | undefined;
  readonly onRename?: OnRename;
}

/** What a repair has done. */
export interface Repaired {
  /** The folder in the member's directory that has the old state and WAL. */
  readonly keptAt: string | undefined;
  /** With the new revision. Undefined if it has only finished a repair that was cut. */
  readonly report: SalvageReport | undefined;
}

/** `root` is the member's own directory. */
export async function repairMember(root: string, settings: RepairSettings): Promise<Repaired> {
  const { onRename } = settings;
  const identity = await identityOf(root);
  return withOwnDirectory(root, async (held) => {
    const disk = RealDisk.on(held);
    const lock = await lockMemberDirectory(disk, root, 'repair');
    try {
      return await held.use(async (at) => {
        let report: SalvageReport | undefined;
        if (!isSwapping(at)) {
          rejectOtherVolumes(at, root);
          await cleanUp(at);
          await undoInterruptedRepair({ disk });
          report = await buildRepair(at, (building, scratch) =>
            rebuild({ at, root, building, scratch }, identity, settings),
          );
        }
        held.confirm();
        await swap(at, onRename);
        return { keptAt: await cleanUp(at, onRename), report };
      });
    } finally {
      await disk.close();
      await lock.release();
    }
  });
}

function rejectOtherVolumes(at: string, root: string): void {
  for (const name of ['state', 'wal']) {
    const found = lstatSync(join(at, name), { throwIfNoEntry: false });
    if (found === undefined || (!found.isSymbolicLink() && found.dev === statSync(at).dev))
      continue;
    throw new CommandError(
      `Cannot replace ${join(root, name)}, which is a link or a mount point. Save the data with ` +
        'keelson snapshot salvage, and restore that file.',
    );
  }
}

/** `at` is the anchored path of `root`. */
type Places = Readonly<Record<'at' | 'root' | 'building' | 'scratch', string>>;

async function rebuild(
  { at, root, building, scratch }: Places,
  identity: MemberFile,
  { allowAuthOff = false, onProgress }: RepairSettings,
): Promise<SalvageReport> {
  const { clusterId, memberId, members: first = [] } = identity;
  const known = { location: root, memberId, lastSeen: readKnownPeers(at), first };
  const target = join(scratch, 'snapshot');
  const found: Continuation[] = [];
  const report = await salvageLocked(at, identity, {
    location: root,
    target,
    allowAuthOff,
    onProgress,
    onRemains: (remains) => found.push(continuationOf(remains, known)),
  });
  assert(found[0] !== undefined, 'a salvage shows its remains');
  const { member, position, logId: newLogId } = found[0];
  const plan = await planRestore(target, { restoredAtMs: new RealClock().wallMs() }, onProgress);
  const identify = () => ({ clusterId, members: [member] });
  // Only `openStore` has leases that depend on the form, and they stay as they are.
  const cluster = { memberCount: 1, isEmbedded: true, position, identify };
  await withNewStorage(building, async (storage) => {
    const state = await restoreState(storage, plan, cluster, onProgress);
    await createLog(
      { ...walOptions({ ...storage, clusterId, memberId }), newLogId },
      state.position,
    );
  });
  if (typeof readMemberFile(at) !== 'object') {
    setMemberFileAside(at, unusedPath(join(at, 'before-repair.json')));
    const isOfEtcd = basename(root) === basename(etcdPaths({ dataDir: dirname(root) }).directory);
    const members = isOfEtcd ? [member] : undefined;
    writeMemberFile(at, { clusterId, memberId, name: member.name, members });
  }
  return { ...report, revision: plan.revision };
}
