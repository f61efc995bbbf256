/** Takes a snapshot of a stopped member's directory, which stays unchanged. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import { copyToScratch } from '../../base/files/durable';
import type { HeldDirectory } from '../../base/node';
import type { OnProgress } from '../file/progress';
import { salvageMember, type Salvaged } from '../state/salvage';
import { IDENTITY_FILES, requireMemberFile } from '../../setup/data-dir/member-file';
import { withMemberStorage } from '../offline/open-member';

/** Runs `use` on a temporary file in the new directory `scratch`. The caller locks `held`. */
export async function withMemberSnapshot<T>(
  held: HeldDirectory,
  {
    scratch,
    onProgress,
  }: { readonly scratch: string; readonly onProgress?: OnProgress | undefined },
  use: (snapshot: Salvaged & { readonly path: string }) => Promise<T>,
): Promise<T> {
  const directory = held.path;
  const copy = join(scratch, 'copy');
  const path = join(scratch, 'snapshot');
  try {
    // Not the lock file: closing any descriptor of it may release the lock.
    for (const name of ['state', 'wal', ...IDENTITY_FILES]) {
      const source = join(held.anchored, name);
      if (existsSync(source))
        await held.use(() => copyToScratch(source, join(copy, name), /\.retained$/));
    }
    const salvaged = await withMemberStorage(copy, held.useSync(requireMemberFile), (member) =>
      salvageMember({ ...member, location: directory }, path, onProgress),
    ).catch((error: unknown) => {
      throw explained(error, directory);
    });
    rmSync(copy, { recursive: true });
    return await use({ ...salvaged, path });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Rewords a corruption error, which names the temporary copy and remedies that need a quorum. */
function explained(error: unknown, directory: string): unknown {
  const remedy = 'keelson verify shows where. Use another member, or a backup';
  if (hasCode(error, 'STORE_CORRUPT')) {
    return new CommandError(
      `The state in ${directory} is corrupt; ${remedy}. keelson snapshot salvage saves what is ` +
        'readable.',
    );
  }
  if (!hasCode(error, 'RAFT_LOG_DAMAGED')) return error;
  return new CommandError(
    `The WAL in ${directory} is corrupt; ${remedy}. To accept the loss of the last writes ` +
      `instead, move ${join(directory, 'wal')} away.`,
  );
}
