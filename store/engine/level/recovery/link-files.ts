/** Gives a failed database's files a second directory, where LevelDB can open them again (S66). */
import { join } from 'node:path';
import { linkOrCopy, linkToScratch } from '../../../../base/files/durable';
import type { Disk } from '../../../../base/ports/disk';
import { codeOf } from '../level-files';

/** Files that can be linked: tables never change, and a failed database appends to no log. */
const LINKED = /^\d+\.(ldb|log)$/;
const COPIED = /^(CURRENT|MANIFEST-\d+)$/;

/** A disk and its real path. */
interface Place {
  readonly disk: Disk;
  readonly root: string;
}

/** `from` and `to` are directories on the disk. */
export async function linkLevelFiles(place: Place, from: string, to: string): Promise<void> {
  const { disk } = place;
  const read = async (name: string): Promise<Uint8Array> =>
    (await disk.readFile(`${from}/${name}`)) ?? new Uint8Array(0);
  // A merge may still be running. It deletes files only after it has changed the manifest.
  for (let isSettled = false; !isSettled;) {
    await disk.remove(to);
    await disk.makeDirectory(to);
    const copies = new Map<string, Uint8Array>();
    for (const name of await disk.list(from))
      if (COPIED.test(name)) copies.set(name, await read(name));
    for (const name of (await disk.list(from)).filter((each) => LINKED.test(each))) {
      await link(place, `${from}/${name}`, `${to}/${name}`, linkOrCopy).catch((error: unknown) => {
        if (codeOf(error) !== 'ENOENT') throw error;
      });
    }
    isSettled = true;
    for (const [name, bytes] of copies) {
      await disk.replaceFile(`${to}/${name}`, bytes);
      isSettled &&= (await read(name)).length === bytes.length;
    }
  }
}

/** Links one file into a directory that the next start removes. */
export function linkUnsynced(place: Place, from: string, to: string): Promise<void> {
  return link(place, from, to, linkToScratch);
}

async function link(
  { disk, root }: Place,
  from: string,
  to: string,
  makeLink: typeof linkOrCopy,
): Promise<void> {
  const source = disk.pin?.(from);
  const target = disk.pin?.(to);
  try {
    await makeLink(source?.path ?? join(root, from), target?.path ?? join(root, to));
  } catch (error) {
    throw source?.explain(error) ?? error;
  } finally {
    source?.release();
    target?.release();
  }
}
