/** Tells whether a kill has hit the large delete, from LevelDB's records. */
import { cpSync, mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Level } from 'level';
import { changeBounds, decodeChange } from '../../../../store/mvcc';
import type { Run } from '../forms/form';

/** Whether a member's state ends with a range delete, which its next start must replay. */
export async function hasUnfinishedDelete({ folder }: Run): Promise<boolean> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  for (const file of files.filter((each) => basename(each) === 'CURRENT')) {
    if ((await lastChangeKind(join(folder, dirname(file)))) === 'deleteRange') return true;
  }
  return false;
}

/** Reads a copy, because LevelDB writes whenever it opens. */
async function lastChangeKind(state: string): Promise<string | undefined> {
  using copy = mkdtempDisposableSync(join(tmpdir(), 'keelson-state-'));
  cpSync(state, copy.path, { recursive: true });
  const level = new Level<Uint8Array, Uint8Array>(copy.path, {
    keyEncoding: 'view',
    valueEncoding: 'view',
  });
  try {
    const [last] = await level
      .iterator({ gte: changeBounds(0).start, reverse: true, limit: 1 })
      .all();
    return last && decodeChange(state, ...last).kind;
  } finally {
    await level.close();
  }
}
