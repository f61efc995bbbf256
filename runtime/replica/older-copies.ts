/** Finds what a takeover, a recovery or a removal has left beside a member's directory. */
import { readdir } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { systemCode } from '../../base/node';

/** After the directory's own name. A number follows if the name was taken. */
const SET_ASIDE = /^\.(before-recovery|replaced|unused)(-\d+)?$/;
/** etcd's data, also where it could not be moved, and that of removed members of `keelson up`. */
const OF_OTHERS = /^(member|member\.before-keelson(-\d+)?|removed-.+-[0-9a-f]{16})$/;

/** Lists the copies' paths. If a failure hides them, it names the folder that may have some. */
export async function olderCopiesBeside(directory: string): Promise<readonly string[]> {
  const parent = dirname(resolve(directory));
  const own = basename(resolve(directory));
  const isCopy = (name: string): boolean =>
    OF_OTHERS.test(name) || (name.startsWith(own) && SET_ASIDE.test(name.slice(own.length)));
  try {
    return (await readdir(parent, { withFileTypes: true }))
      .filter((entry) => !entry.isFile() && entry.name !== own && isCopy(entry.name))
      .map(({ name }) => join(parent, name))
      .sort();
  } catch (error) {
    // Nothing was moved into a folder that is not the member's to read.
    return systemCode(error) === 'EACCES' ? [] : [parent];
  }
}
