/** Damages one of LevelDB's tables in place, whether or not its member runs. */
import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { basename } from 'node:path';
import { systemCode } from '../../../base/node';
import type { Random } from '../../../base/ports/random';
import { tablesOf } from './member-tables';

/** Which damage may be done. */
export type Damage =
  | { readonly kind: 'flip'; readonly isTarget?: (around: Buffer) => boolean }
  | { readonly kind: 'truncate' };

/** The damage that was done. */
export interface Damaged {
  /** The file's name. */
  readonly table: string;
  /** For a message: `000012.ldb truncated to 70 bytes`. */
  readonly what: string;
}

/** How many bytes around a bit `isTarget` gets. */
const AROUND_BYTES = 32;
const ATTEMPTS_MAX = 200;

/** Picks a table of the member in `directory`. Returns undefined if none fits. */
export function damageTable(
  directory: string,
  damage: Damage,
  random: Random,
): Damaged | undefined {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const tables = tablesOf(directory);
    if (tables.length === 0) return undefined;
    const path = random.pick(tables);
    const table = basename(path);
    try {
      const done = damageFile(path, damage, random);
      if (done !== undefined) return { table, what: `${table} ${done}` };
    } catch (error) {
      // A merge has just removed it.
      if (systemCode(error) !== 'ENOENT') throw error;
    }
  }
  return undefined;
}

function damageFile(path: string, damage: Damage, random: Random): string | undefined {
  const file = openSync(path, 'r+');
  try {
    const bytes = readFileSync(file);
    if (bytes.length <= AROUND_BYTES) return undefined;
    const at = random.below(bytes.length);
    if (damage.kind === 'truncate') {
      ftruncateSync(file, at);
      return `truncated to ${at} bytes`;
    }
    const around = bytes.subarray(Math.max(0, at - AROUND_BYTES / 2), at + AROUND_BYTES / 2);
    if (damage.isTarget?.(around) === false) return undefined;
    writeSync(file, Uint8Array.of((bytes[at] as number) ^ (1 << random.below(8))), 0, 1, at);
    return `has a bit flipped at ${at}`;
  } finally {
    closeSync(file);
  }
}
