/** Finds the stores in a folder, so that a command that was given none can name them. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { quoteForShell } from '../../base/encoding/shell';
import { systemCode } from '../../base/node/errors';
import { isBuildingName } from './unfinished-build';

/** The files that mark a directory of `keelson up`, of `openStore` and of `keelson etcd`. */
const MARKERS = ['cluster.json', 'member.json', 'keelson/member.json'];
const NAMED_MAX = 3;

/** A sentence with the flag for each store directly in `folder`; undefined if it has none. */
export function storesInFolderHint(folder: string): string | undefined {
  const stores = entriesOf(folder)
    .filter((name) => !isBuildingName(name))
    .filter((name) => MARKERS.some((marker) => existsSync(join(folder, name, marker))))
    .sort();
  if (stores.length === 0) return undefined;
  const flags = stores.slice(0, NAMED_MAX).map((name) => `--data-dir ${quoteForShell(name)}`);
  const count = stores.length === 1 ? 'a store' : `${stores.length} stores`;
  const example = stores.length > NAMED_MAX ? 'for example ' : '';
  return `The current folder has ${count}: pass ${example}${flags.join(' or ')}.`;
}

function entriesOf(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    // A folder that cannot be listed must not hide the error that the hint is for.
    if (systemCode(error) !== undefined) return [];
    throw error;
  }
}
