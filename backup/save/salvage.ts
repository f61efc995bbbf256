/** Salvages a stopped member's directory, which stays unchanged, into a snapshot file. */
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { CommandError } from '../../base/failure';
import { copyToScratch } from '../../base/files/durable';
import { isVacant } from '../../base/files/vacant';
import { RealDisk } from '../../base/node';
import { lockForReading } from '../../base/node/disk/directory-lock';
import { inspectLog } from '../../raft';
import {
  salvageDamaged,
  type SalvageOptions,
  type SalvageReport,
} from '../damaged/salvage-damaged';
import type { OnProgress } from '../file/progress';
import { isCorruption } from '../../store/errors';
import { openCurrentLayout } from '../../store/legacy';
import {
  lacksData,
  lockMemberDirectory,
  readMemberFile,
  requireMemberFile,
} from '../../setup/data-dir/member-file';
import type { MemberFile } from '../../setup/data-dir/member-file';
import { etcdPaths } from '../../setup/data-dir/etcd/identity';
import { memberDirectories } from '../../setup/data-dir/member-directories';
import { withMemberStorage } from '../offline/open-member';
import { prepareTarget } from './snapshot-target';

export interface SalvageSettings {
  readonly allowAuthOff?: boolean;
  readonly force?: boolean;
  /** The directories of other members. They are only read. */
  readonly from?: readonly string[];
}

/** Checks the target, and locks the member for reading. */
export async function salvageDirectory(
  directory: string,
  target: string,
  { allowAuthOff = false, force = false, from = [] }: SalvageSettings,
  onProgress?: OnProgress,
): Promise<SalvageReport> {
  const root = onlyMember(directory);
  const identity = await identityOf(root);
  await checkTarget(target, [directory, root], force);
  const lock = await lockMemberDirectory({ lock: () => lockForReading(root) }, root, 'salvage');
  const others = from.map((location) => ({ location, disk: new RealDisk(location) }));
  const options = { location: root, target, allowAuthOff, from: others, onProgress };
  return salvageLocked(root, identity, options).finally(() => lock.release());
}

/** Works in a temporary directory beside the target, since that of the system may be memory. */
export async function salvageLocked(
  root: string,
  identity: MemberFile,
  given: Omit<SalvageOptions, keyof MemberFile | 'disk' | 'scratch' | 'convert' | 'madeMs'>,
): Promise<SalvageReport> {
  const disk = new RealDisk(root);
  let scratch: string | undefined;
  let converted: RealDisk | undefined;
  const remove = (): void => {
    if (scratch !== undefined) rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', remove);
  try {
    scratch = mkdtempSync(`${resolve(given.target)}.salvaging-`);
    const copy = join(scratch, 'converted');
    const convert = async (): Promise<RealDisk> => {
      await convertCopy(root, copy, identity);
      return (converted = new RealDisk(copy));
    };
    const options = { ...identity, ...given, disk };
    return await withMemberStorage(scratch, identity, ({ engines, clock }) =>
      salvageDamaged({ ...options, convert, scratch: engines, madeMs: clock.wallMs() }),
    );
  } finally {
    process.off('exit', remove);
    await converted?.close();
    remove();
    await disk.close();
  }
}

/** Each segment of the WAL has the IDs too, so a lost `member.json` loses nothing. */
export async function identityOf(root: string): Promise<MemberFile> {
  if (typeof readMemberFile(root) === 'object' || !existsSync(join(root, 'wal'))) {
    return requireMemberFile(root);
  }
  const disk = new RealDisk(root);
  const { segments } = await inspectLog(disk, 'wal').finally(() => disk.close());
  const header = segments.findLast((segment) => segment.header !== undefined)?.header;
  if (header === undefined) return requireMemberFile(root);
  return { clusterId: header.clusterId, memberId: header.memberId, name: '' };
}

/** Only an intact state of an older layout can be converted. */
async function convertCopy(root: string, copy: string, identity: MemberFile): Promise<void> {
  await copyToScratch(join(root, 'state'), join(copy, 'state'), /\.ldb$/);
  try {
    await withMemberStorage(copy, identity, (member) => openCurrentLayout(member.engines, member));
  } catch (error) {
    if (!isCorruption(error)) throw error;
    throw new CommandError(
      `The state in ${root} is corrupt, and has the format of keelson 0.9.0 or older. Run keelson ` +
        'snapshot salvage of 0.9.0. This release restores its file.',
    );
  }
}

/** The member's own directory, in one that a user has named. */
export function onlyMember(directory: string): string {
  const [root = directory, ...others] = memberDirectories(directory);
  const { directory: ofEtcd } = etcdPaths({ dataDir: root });
  // Its identity is missing.
  if (others.length === 0) return lacksData(root) && !lacksData(ofEtcd) ? ofEtcd : root;
  throw new CommandError(
    `${directory} has ${others.length + 1} members, and a corrupt one rebuilds its state from ` +
      `the others when it starts. To salvage one anyway, specify its directory, such as ${root}.`,
  );
}

/** An earlier backup may have what the damage has lost, so only `force` replaces one. */
async function checkTarget(target: string, kept: readonly string[], force: boolean): Promise<void> {
  await prepareTarget(target, true);
  if (!force && !isVacant(target)) {
    throw new CommandError(`${target} exists. Choose another name, or pass --force to replace it.`);
  }
  const parent = realpathSync(dirname(resolve(target))) + sep;
  const inside = kept.find((each) => parent.startsWith(realpathSync(each) + sep));
  if (inside === undefined) return;
  throw new CommandError(`Cannot save to ${target}: choose a file outside ${inside}.`);
}
