/**
 * Tells a member that has lost its log and state from one that never had any (S68). `member.json`
 * is written before both, so it has the phase `new` until the log exists.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { REPAIR_FOLDER } from '../../base/files/member-entries';
import { describeLossRemedy } from '../../raft/identity/loss-remedy';
import type { MemberAddress } from '../../store/membership';
import { checkMemberDirectory, lacksData, readMemberFile } from './member-file';

type Member = Pick<MemberAddress, 'memberId' | 'name'>;

/** What to do about lost data, in the terms of one form of the store. */
export interface LossSteps {
  /** A sentence for a cluster that has a quorum without the member. */
  readonly replace: (member: Member) => string;
  /** The end of a sentence, for a cluster that has none. */
  readonly recovery: string;
  /** The end of a sentence, for a member without peers. */
  readonly restore: string;
}

const RESTORE = 'run keelson snapshot restore with a backup and a new --data-dir';

/** For `keelson replica`, `up` and `serve`. */
export const REPLICA_STEPS: LossSteps = {
  replace: ({ name }) =>
    `Otherwise run keelson member remove ${name}, then keelson member add with a new name, ` +
    'and keelson member promote --wait.',
  recovery:
    'stop the cluster, and run keelson snapshot restore with a backup or the directory of a ' +
    'remaining replica, and a new --data-dir. Under keelson up, add --keep-clients with the old one',
  restore: RESTORE,
};

/** For `keelson etcd`. */
export const ETCD_STEPS: LossSteps = {
  replace: ({ memberId }) =>
    `Otherwise run etcdctl member remove ${memberId}, then etcdctl member add, and start it in an ` +
    'empty directory. Or start it with --self-heal, which does all that.',
  recovery:
    'restart one member that has data with --force-new-cluster, and then start the empty ones ' +
    'with --self-heal. Or restore a backup with keelson snapshot restore',
  restore: RESTORE,
};

/** For `openStore`. */
export const LIBRARY_STEPS: LossSteps = {
  replace: () =>
    'Otherwise remove the member with memberRemove, then open a new directory with a new "id" ' +
    'and "join: true".',
  recovery: 'close all members, and call restoreStore for each with the same backup and time',
  restore: 'call restoreStore with a backup and a new directory',
};

/** Whether the directory's member has had a log. It must never create a second one (R66). */
export function hasHadLog(directory: string): boolean {
  const found = readMemberFile(directory);
  return typeof found === 'object' && found.phase !== 'new';
}

/**
 * Throws if the member has run, and has no data. Changes nothing, so that the data can return.
 * `hasRun` counts if `member.json` is gone too.
 */
export function rejectLostData(
  directory: string,
  member: Member & { readonly peers: readonly Member[] },
  { steps, hasRun = false }: { readonly steps: LossSteps; readonly hasRun?: boolean | undefined },
): void {
  const isKnown = hasRun && readMemberFile(directory) === 'missing';
  if (!(isKnown || hasHadLog(directory)) || !lacksData(directory)) return;
  // The data may be one level down.
  if (isKnown && existsSync(directory)) checkMemberDirectory(directory, 'rejected');
  if (existsSync(join(directory, REPAIR_FOLDER))) {
    throw new CommandError(
      `A repair was interrupted. Run keelson repair ${quoteForShell(directory)}`,
    );
  }
  const loss = `The data of ${member.name} in ${directory} is missing, though the member has run.`;
  throw new CommandError(
    member.peers.length > 1
      ? `${loss} ${describeLossRemedy(steps.replace(member), steps.recovery)}`
      : `${loss} If its volume is missing, mount it. Otherwise ${steps.restore}. To start empty ` +
          'on purpose, create a store in a new directory.',
  );
}
