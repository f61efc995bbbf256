/** Tells whether a kill has hit the large delete, from LevelDB's records. */
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Level } from 'level';
import { hasSweeps, type Run } from '../forms/form';
import { BULK_PREFIX } from '../writes';

/** Namespaces of store/legacy/records.ts. */
const CURRENT_COLUMN = '\x10';
const SWEEPS = '\x40';

/** Whether a member's state still has keys of the delete, and a sweep if the release has those. */
export async function hasUnfinishedDelete({ folder, release }: Run): Promise<boolean> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  for (const file of files.filter((each) => basename(each) === 'CURRENT')) {
    const keys = await readKeys(join(folder, dirname(file)));
    const hasKeys = keys.some((key) => key.startsWith(CURRENT_COLUMN + BULK_PREFIX));
    const isSweeping = keys.some((key) => key.startsWith(SWEEPS));
    if (hasKeys && (isSweeping || !hasSweeps(release))) return true;
  }
  return false;
}

/** Reads a copy, because LevelDB writes whenever it opens. */
async function readKeys(state: string): Promise<readonly string[]> {
  const copy = mkdtempSync(join(tmpdir(), 'keelson-state-'));
  cpSync(state, copy, { recursive: true });
  const level = new Level<Buffer, Buffer>(copy, { keyEncoding: 'buffer' });
  try {
    return (await level.keys().all()).map((key) => key.toString('latin1'));
  } finally {
    await level.close();
    rmSync(copy, { recursive: true });
  }
}
