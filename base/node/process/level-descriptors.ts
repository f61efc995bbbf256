/**
 * Finds the descriptors through which a child could inherit a store's files. LevelDB opens them
 * without close-on-exec, and Node.js can neither set that flag nor close a descriptor in a child.
 * Needs Linux's /proc; on macOS, libuv passes none on.
 */
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';

const FILE_NAME =
  /\/(LOCK|LOG(\.old)?|CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp))( \(deleted\))?$/;
/** More descriptors than a process opens while it starts a child. */
const FREE_SLOTS = 64;
/** Half of what `select` can handle, so that a child's own descriptors still fit into that. */
const REUSED_SLOTS_END = 512;

/** The descriptor numbers to cover in a child. */
export interface LevelSlots {
  /** The numbers of LevelDB's open files. */
  readonly open: readonly number[];
  /** The numbers that LevelDB's threads may get for a new file before the child has started. */
  readonly next: readonly number[];
}

let isLoaded = false;

/** Whether any thread has loaded LevelDB. Bun and Deno start children in their own ways. */
export function isLevelLoaded(): boolean {
  if ('Bun' in globalThis || 'Deno' in globalThis) return false;
  try {
    isLoaded ||= /classic[-_]level[^/]*\.node/.test(readFileSync('/proc/self/maps', 'latin1'));
  } catch {
    // There is no /proc, or the process may not read it.
  }
  return isLoaded;
}

/** Whether LevelDB may have opened a descriptor: for a file, or for a directory that it syncs. */
export function isLevelDescriptor(descriptor: number): boolean {
  const path = `/proc/self/fd/${descriptor}`;
  try {
    return FILE_NAME.test(readlinkSync(path)) || statSync(path).isDirectory();
  } catch {
    // It has been closed, so LevelDB may get its number next.
    return true;
  }
}

/** Looks at this process's descriptors. A new file always gets the lowest free number. */
export function findLevelSlots(): LevelSlots {
  const used = new Set(readdirSync('/proc/self/fd').map(Number));
  const next: number[] = [];
  for (let slot = 0, free = 0; free < FREE_SLOTS; slot++) {
    if (!used.has(slot)) free += 1;
    // Another thread may close a descriptor at any time.
    if (!used.has(slot) || slot < REUSED_SLOTS_END) next.push(slot);
  }
  return { open: [...used].filter(isLevelDescriptor), next };
}
