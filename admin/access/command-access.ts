/** The way to the store for the commands that also take the directory of one member. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import {
  dataPaths,
  holdsOneMember,
  readOptionalFile,
  type DataPaths,
} from '../../setup/data-dir/data-directory';
import { storesInFolderHint } from '../../setup/data-dir/stores-in-folder';
import type { StoreOptions } from '../../setup/settings/options';
import type * as Library from './library-access';
import type * as Member from './member-access';
import { openStoreAccess, type StoreAccess } from '../../setup/connect/store-access';

/** Runs `use` with a way to the store that the flags name. */
export async function withStoreAccess<T>(
  options: StoreOptions,
  need: Library.Need,
  use: (access: StoreAccess) => Promise<T>,
): Promise<T> {
  const paths = dataPaths(options.dataDir);
  const isCluster = options.endpoints !== undefined || existsSync(paths.cluster);
  const member = dataPaths(join(paths.root, 'keelson'));
  if (options.endpoints === undefined && !holdsOneMember(paths) && holdsOneMember(member)) {
    const { openMemberAccess } = require('./member-access') as typeof Member;
    return use(await openMemberAccess(member.root, options));
  }
  if (!isCluster && !holdsOneMember(paths)) rejectIfStoreIsNearby(paths);
  if (isCluster || !holdsOneMember(paths)) return use(openStoreAccess(options));
  const { withLibraryStore } = require('./library-access') as typeof Library;
  const { root } = paths;
  return withLibraryStore(root, need, (network, isCopy = false) =>
    use({ network, endpoints: [root], members: [], isCopy }),
  );
}

/** For a directory without a store. The command never picks another one by itself. */
function rejectIfStoreIsNearby(paths: DataPaths): void {
  // The directory of `keelson up --memory` has an error of its own, as does one that is unreadable.
  const hint = readOptionalFile(paths.up) === undefined ? storesInFolderHint('.') : undefined;
  if (hint === undefined) return;
  throw new CommandError(`No cluster found in ${paths.root} (no cluster.json). ${hint}`);
}
