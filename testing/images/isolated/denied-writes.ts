/**
 * A container's only user owns every file of its image, and so can change another user's. The
 * overlay copies each changed file to its upper layer, which shows what a cluster would deny.
 */
import { lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import type { Ownership } from '../archive/file-tree';
import { accessOf, type User } from './user';

interface Subject {
  /** The folder of the overlay. */
  readonly folder: string;
  readonly entries: ReadonlyMap<string, Ownership>;
  readonly user: User;
}

/** Bounds the Events of a container that changes a whole tree. */
const PATHS_MAX = 8;

/** A warning that names the changed files, if there are any. `why` it has only one user. */
export function deniedWrites(subject: Subject, why: string): readonly string[] {
  const { user } = subject;
  const cause = `The container has only one user, because ${why}`;
  const paths = deniedBelow('/', subject).slice(0, PATHS_MAX).join(', ');
  return paths === '' ? [] : [`In a cluster, user ${user.uid} could not change ${paths}. ${cause}`];
}

function deniedBelow(path: string, subject: Subject, isReplaceable = false): readonly string[] {
  const { folder, entries, user } = subject;
  const entry = entries.get(path);
  if (entry === undefined) return [];
  const statIn = (layer: string): Stats | undefined => lstatOf(`${folder}/${layer}${path}`);
  const upper = statIn('upper');
  const lower = statIn('access') ?? statIn('image');
  if (upper === undefined || lower === undefined) return [];
  const isOwner = entry.uid === user.uid || user.capabilities.includes('FOWNER');
  const mayWrite = entry.uid === user.uid || (accessOf(user, entry) & 0o2) !== 0;
  const isDenied = upper.mode === lower.mode ? !entry.isFolder && !mayWrite : !isOwner;
  // The user may have replaced the entry with its own. Only the overlay's copy keeps this time.
  const isCopy = !isReplaceable || upper.atimeMs === lower.atimeMs;
  const mayReplace = isReplaceable || (mayWrite && ((entry.mode & 0o1000) === 0 || isOwner));
  const names = upper.isDirectory() ? namesIn(join(folder, 'upper', path)) : [];
  const below = names.flatMap((name) => deniedBelow(join(path, name), subject, mayReplace));
  return isDenied && isCopy ? [path, ...below] : below;
}

function lstatOf(path: string): Stats | undefined {
  try {
    return lstatSync(path);
  } catch {
    return undefined;
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    // The container has closed or removed it.
    return [];
  }
}
