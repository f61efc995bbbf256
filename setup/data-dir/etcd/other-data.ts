/**
 * Keeps a member from hiding the data of etcd, or of another command. To clients, an empty or older
 * store in its place would look as if their writes were undone.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import { systemCode } from '../../../base/node';
import type { Logger } from '../../../base/ports/logger';
import { rejectUnfinishedRestore } from '../unfinished-build';
import type { MemberFile } from '../member-file';
import { DEFAULT_NAME, etcdPaths, type BootstrapFlags } from './identity';
import { hasEtcdData, RETIRED } from './retire-etcd';

/** Covers bbolt's two meta pages at the largest page size. Every commit rewrites one of them. */
const DIGESTED_BYTES = 128 * 1024;

/** The working directories of etcd's image and of keelson's, which its Dockerfile sets. */
const IMAGES = { etcd: '/', keelson: '/var/lib/etcd' };

/** Changes whenever etcd runs in `dataDir`. Undefined without a readable database of etcd. */
export async function etcdDigestOf(dataDir: string): Promise<string | undefined> {
  const hash = createHash('sha256');
  try {
    const path = join(dataDir, 'member', 'snap', 'db');
    for await (const chunk of createReadStream(path, { end: DIGESTED_BYTES - 1 })) {
      hash.update(chunk as Buffer);
    }
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    return undefined;
  }
  return hash.digest('hex');
}

/** Throws if etcd has run in the data directory since the member was created there. */
export async function rejectNewerData(flags: BootstrapFlags, stored: MemberFile): Promise<void> {
  const { dataDir, directory } = etcdPaths(flags);
  const digest = await etcdDigestOf(dataDir);
  if (digest === undefined || digest === stored.etcdDigest) return;
  throw new CommandError(
    `etcd has run in ${dataDir} since ${directory} was created, so either may lack writes of the ` +
      `other. To keep keelson's data, move ${join(dataDir, 'member')} away. To keep etcd's, move ` +
      `${directory} away and convert again.`,
  );
}

/** Throws unless a member may start empty. */
export function rejectOtherData(flags: BootstrapFlags, walDir: string | undefined): void {
  const { dataDir, directory } = etcdPaths(flags);
  for (const root of [dataDir, directory]) rejectUnfinishedRestore(root);
  if (hasEtcdData(dataDir)) {
    throw new CommandError(
      `${dataDir} holds etcd's data, and keelson does not start empty over it. Stop etcd. In a ` +
        'cluster, restore all members from one snapshot file, as ' +
        'docs/store/leaving-etcd.md describes. ' +
        `To convert this directory, run \`${restoreCommand(dataDir, flags)}\`.`,
    );
  }
  if (existsSync(join(dataDir, RETIRED))) {
    throw new CommandError(
      `${dataDir} was moved from etcd, but ${directory} has no data. Restore a snapshot there. To ` +
        'start without data, move the data directory aside.',
    );
  }
  if (walDir !== undefined && hasEtcdWal(walDir)) {
    throw new CommandError(
      `${resolve(walDir)} holds etcd's WAL, but ${dataDir} has no data, and keelson does not start ` +
        'empty over it. Check --data-dir, or move that WAL away.',
    );
  }
  if (['cluster.json', 'member.json'].some((file) => existsSync(join(dataDir, file)))) {
    throw new CommandError(
      `${dataDir} belongs to keelson up, serve, replica or openStore, or is the folder "keelson" ` +
        'inside a data directory. Pass another --data-dir. To restore a snapshot for keelson ' +
        'etcd, give the restore --name.',
    );
  }
}

/**
 * Before a start without data. In etcd's image a relative directory is below `/`, so the settings
 * mean the data or volume there. Outside keelson's image it may be unrelated, and gets a warning.
 */
export function checkRelativeDirectory(
  flags: BootstrapFlags,
  logger: Logger,
  images = IMAGES,
): void {
  const { dataDir } = etcdPaths(flags);
  const meant = etcdPaths(flags, images.etcd).dataDir;
  if (meant === dataDir) return;
  const isInImage = dataDir === etcdPaths(flags, images.keelson).dataDir;
  // `member` is etcd's folder, or the file that keelson leaves in its place.
  const hasData = ['member', 'keelson/member.json'].some((name) => existsSync(join(meant, name)));
  const isOnVolume = (path: string): boolean => deviceOf(path) !== deviceOf(images.etcd);
  if (!hasData && !(isInImage && isOnVolume(meant) && !isOnVolume(dataDir))) return;
  const message =
    `The relative data directory is ${dataDir}, which has no data, but ${meant} ` +
    `${hasData ? 'has some' : 'is on a volume'}. Set --data-dir to an absolute path.`;
  if (isInImage) throw new CommandError(message);
  logger.warn(message);
}

function deviceOf(path: string): number {
  return existsSync(path) ? statSync(path).dev : deviceOf(dirname(path));
}

function hasEtcdWal(walDir: string): boolean {
  return existsSync(walDir) && readdirSync(walDir).some((name) => name.endsWith('.wal'));
}

function restoreCommand(dataDir: string, bootstrap: BootstrapFlags): string {
  const flags = {
    'data-dir': dataDir,
    name: bootstrap.name ?? DEFAULT_NAME,
    'initial-cluster': bootstrap.initialCluster,
    'initial-cluster-token': bootstrap.initialClusterToken,
    'initial-advertise-peer-urls': bootstrap.initialAdvertisePeerUrls,
  };
  const given = Object.entries(flags).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
  const words = ['keelson', 'snapshot', 'restore', dataDir, '--skip-hash-check', ...given];
  return words.map(quoteForShell).join(' ');
}
