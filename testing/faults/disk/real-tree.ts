/** Reads and rewrites the real files behind a `DiskModel`. */
import {
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Tree, TreeEntry } from './disk-model';

/** Everything below `root`, which may be missing. */
export function readTree(root: string): Tree {
  const tree = new Map<string, TreeEntry>();
  if (!existsSync(root)) return tree;
  for (const path of readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()) {
    const found = statSync(join(root, path), { bigint: true });
    const bytes = found.isDirectory() ? undefined : readFileSync(join(root, path));
    tree.set(path, { inode: found.ino, mode: Number(found.mode), bytes });
  }
  return tree;
}

/** The paths that only one tree has, or whose contents differ. */
export function differences(one: Tree, other: Tree): readonly string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter((path) => {
    const a = one.get(path);
    const b = other.get(path);
    if (a === undefined || b === undefined) return true;
    return a.bytes && b.bytes ? !a.bytes.equals(b.bytes) : a.bytes !== b.bytes;
  });
}

/** Turns `found` into `wanted`, and leaves equal files alone. */
export function writeTree(root: string, found: Tree, wanted: Tree): void {
  for (const path of differences(found, wanted)) {
    if (existsSync(join(root, path))) rmSync(join(root, path), { recursive: true });
  }
  const firstLinks = new Map<bigint, string>();
  for (const [name, { inode, mode, bytes }] of wanted) {
    const path = join(root, name);
    const firstLink = firstLinks.get(inode);
    if (firstLink !== undefined) {
      rmSync(path, { force: true });
      linkSync(firstLink, path);
      continue;
    }
    firstLinks.set(inode, path);
    if (existsSync(path)) continue;
    if (bytes === undefined) mkdirSync(path, { mode });
    else writeFileSync(path, bytes, { mode });
  }
}
