/**
 * Founds a cluster of one on the data that is in the data directory, by restoring it under new ids.
 * `--force-new-cluster` replaces the member's directory in these steps (S62):
 *
 *   1. build keelson.next                    a crash leaves the old member as it was
 *   2. keelson          -> keelson.replaced  from here on, any start finishes the steps
 *   3. keelson.next     -> keelson
 *   4. keelson.replaced -> keelson.before-recovery
 */
import { existsSync, lstatSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { randomHexId } from '../../../base/encoding/hex-id';
import { CommandError } from '../../../base/failure';
import { moveSync } from '../../../base/files/durable';
import type { HeldDirectory } from '../../../base/node';
import type { RevisionSettings } from '../../../store/first-revision';
import { loggedProgress } from '../../../backup/file/progress';
import { urlsIn } from '../../../base/peer-address';
import { planRestore } from '../../../backup/state/restore';
import type { MemberAddress } from '../../../store/membership';
import { withMemberSnapshot } from '../../../backup/save/member-snapshot';
import { hasRun, withStoppedMember } from '../../../backup/offline/open-member';
import { knownMember, writeMember } from '../../../backup/restore/restore';
import { buildDirectory } from '../../../setup/data-dir/build-directory';
import { dataPaths, readClusterFile, unusedPath } from '../../../setup/data-dir/data-directory';
import {
  hasMemberFile,
  lineageOf,
  requireMemberFile,
  writeMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import { atOwnPath, withOwnDirectory } from '../../../setup/data-dir/own-directories';
import type { ServiceContext } from '../../service';
import {
  etcdIdentityOf,
  etcdPaths,
  replacedPath,
  type BootstrapFlags,
} from '../../../setup/data-dir/etcd/identity';

/** Replaces the member with the only member of a new cluster. */
export async function forceNewCluster(
  flags: BootstrapFlags,
  context: ServiceContext,
): Promise<void> {
  const { dataDir, directory } = etcdPaths(flags);
  const found = lstatSync(directory);
  if (found.isSymbolicLink() || found.dev !== statSync(dataDir).dev) {
    throw new CommandError(
      `--force-new-cluster cannot replace ${directory}, which is a link or a mount point. Use ` +
        `keelson snapshot restore ${directory}, with --name and another --data-dir.`,
    );
  }
  await withMemberOf(directory, 'force a new cluster from', async (held, parent) => {
    const { memberId, name, etcdDigest } = held.useSync(requireMemberFile);
    context.logger.warn('forcing a new cluster, which drops all other members', { directory });
    atOwnPath(nextPath(directory), (at) => rmSync(at, { recursive: true, force: true }));
    // Clients may have seen writes that never reached this member.
    const raise = { restoredAtMs: context.clock.wallMs() };
    await foundCluster(held, nextPath(directory), raise, context, (members) => {
      const address = members.find((each) => each.memberId === memberId)?.address;
      const initialAdvertisePeerUrls =
        flags.initialAdvertisePeerUrls ??
        (address && (urlsIn(address).join() || `http://${address}`));
      const identity = soleMember({ name: flags.name ?? name, initialAdvertisePeerUrls }, context);
      return {
        ...identity,
        etcdDigest,
        formerClusterIds: held.useSync(lineageOf),
        wasForced: true,
      };
    });
    held.confirm();
    moveIn(parent, directory, replacedPath(directory));
    moveIntoPlace(parent, directory, context);
  });
}

/** Does steps 3 and 4, if step 2 was done. */
export async function finishReplacement(directory: string, context: ServiceContext): Promise<void> {
  if (!existsSync(replacedPath(directory))) return;
  await withMemberOf(replacedPath(directory), 'replace', (_held, parent) => {
    moveIntoPlace(parent, directory, context);
    return Promise.resolve();
  });
}

/** Locks a member, and holds the directory above it, in which members are renamed. */
function withMemberOf(
  directory: string,
  verb: string,
  use: (held: HeldDirectory, parent: HeldDirectory) => Promise<void>,
): Promise<void> {
  return withOwnDirectory(dirname(directory), (parent) =>
    withStoppedMember(directory, verb, (_member, held) => {
      parent.confirm();
      return use(held, parent);
    }),
  );
}

/** Renames an entry of `parent`. */
function moveIn(parent: HeldDirectory, from: string, to: string): void {
  parent.useSync((at) => moveSync(join(at, basename(from)), join(at, basename(to))));
}

function moveIntoPlace(parent: HeldDirectory, directory: string, { logger }: ServiceContext): void {
  if (!hasMemberFile(directory)) moveIn(parent, nextPath(directory), directory);
  const keptAt = unusedPath(`${directory}.before-recovery`);
  moveIn(parent, replacedPath(directory), keptAt);
  logger.warn('forced a new cluster; remove --force-new-cluster, then add members', { keptAt });
}

/**
 * A restore with `--data-dir` alone writes replicas for `keelson up`, where etcdutl writes a sole
 * member. If they have never run, this makes that member of them. They are then renamed, so that
 * `keelson up` fails instead of serving outdated data.
 */
export async function adoptRestoredCluster(
  flags: BootstrapFlags & { readonly isExisting: boolean },
  context: ServiceContext,
  checkPorts: () => Promise<void>,
): Promise<void> {
  const paths = dataPaths(etcdPaths(flags).dataDir);
  if (readClusterFile(paths) === undefined) return;
  await withOwnDirectory(paths.root, (parent) => adoptIn(parent, flags, context, checkPorts));
}

async function adoptIn(
  parent: HeldDirectory,
  flags: BootstrapFlags & { readonly isExisting: boolean },
  context: ServiceContext,
  checkPorts: () => Promise<void>,
): Promise<void> {
  const { dataDir, directory } = etcdPaths(flags);
  const paths = dataPaths(dataDir);
  const cluster = readClusterFile(paths);
  if (cluster === undefined || (cluster.directory ?? cluster.machines) !== undefined) return;
  if (!cluster.members.every(({ hasStarted }) => hasStarted)) return;
  const replicas = cluster.members.map(({ name }) => paths.member(name)).filter(existsSync);
  const [source] = replicas;
  if (source === undefined || (await Promise.all(replicas.map(hasRun))).includes(true)) return;
  if (!hasMemberFile(directory)) {
    if (flags.isExisting) {
      throw new CommandError(
        `${dataDir} holds a restore, which cannot join an existing cluster. To join, move it aside. To ` +
          'start as the only member, set --initial-cluster-state=new.',
      );
    }
    if (listsSeveral(flags)) throw restoredAlone(dataDir);
    await checkPorts();
    parent.confirm();
    context.logger.warn('the restore had no --initial-cluster, so this is the only member');
    const identity = soleMember(flags, context);
    await withStoppedMember(source, 'read', (_member, held) =>
      foundCluster(held, directory, { bumpRevision: 0 }, context, () => identity),
    );
  }
  for (const replica of replicas) moveIn(parent, replica, `${replica}.unused`);
}

/** Whether `--initial-cluster` has more than one name. With data, it may be malformed. */
export function listsSeveral({ initialCluster = '' }: BootstrapFlags): boolean {
  const entries = initialCluster.split(',').filter((entry) => entry.includes('='));
  return new Set(entries.map((entry) => entry.split('=')[0]?.trim())).size > 1;
}

/** If the listed members were restored in the same way, each would be a cluster of its own. */
export function restoredAlone(directory: string): CommandError {
  return new CommandError(
    `${directory} was restored as the only member, but --initial-cluster lists several, which ` +
      'would each serve their own data. Move it aside, and restore every member with that ' +
      '--initial-cluster. To start alone and add the others, list only this member.',
  );
}

function nextPath(directory: string): string {
  return `${directory}.next`;
}

/** The token is random, so that two recoveries from the same data reject each other. */
function soleMember(flags: BootstrapFlags, { random }: ServiceContext): MemberFile {
  const alone = { ...flags, initialCluster: undefined, initialClusterToken: randomHexId(random) };
  const { clusterId, memberId, name, members } = etcdIdentityOf(alone);
  return { clusterId, memberId, name, members };
}

function foundCluster(
  source: HeldDirectory,
  target: string,
  revision: RevisionSettings,
  { clock, logger }: ServiceContext,
  identityOf: (formerMembers: readonly MemberAddress[]) => MemberFile,
): Promise<void> {
  const onProgress = loggedProgress(clock, (line) => logger.info(line));
  return buildDirectory(target, 'restore', ({ root }) =>
    withMemberSnapshot(
      source,
      { scratch: join(root, '.converting'), onProgress },
      async (snapshot) => {
        const identity = identityOf(snapshot.members);
        const { clusterId, members = [] } = identity;
        const plan = await planRestore(snapshot.path, revision, onProgress);
        await writeMember(knownMember({ ...identity, members }, root), plan, 'now', onProgress);
        writeMemberFile(root, identity);
        for (const warning of snapshot.warnings) logger.warn(warning);
        logger.info('copied the data', { clusterId, keys: plan.keys, revision: plan.revision });
      },
    ),
  );
}
