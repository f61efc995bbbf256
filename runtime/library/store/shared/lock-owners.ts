/**
 * Releases the locks of processes that have died, so that the others need not wait for their TTL.
 *
 * Each client holds a kernel lock on an empty file `OWNER`, and keeps an empty file `OWNER.LEASE`
 * for the lease of each of its locks. A frozen process keeps its kernel lock. A file that is lost
 * or cannot be written only leaves a lease to its TTL, so errors of the file system are tolerated.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../../../base/error';
import { systemCode } from '../../../../base/node';
import { mayBeLocked, tryLockFile } from '../../../../base/node/file-lock';
import type { TxnKv } from '../../../../store';
import type { LockTracker } from '../../../../store/client';

const OWNER = /^[0-9a-f]{16}$/;

/** The files of one client. */
export class LockOwner {
  readonly #folder: string;
  #file: { readonly path: string; readonly fd: number } | undefined;

  constructor(folder: string) {
    this.#folder = folder;
  }

  readonly track: LockTracker = (leaseId) => {
    const path = tolerate(() => {
      const path = `${this.#register()}.${leaseId}`;
      writeFileSync(path, '', { mode: 0o600 });
      return path;
    });
    return () => {
      if (path !== undefined) tolerate(() => rmSync(path, { force: true }));
    };
  };

  /** The host removes the files, along with any lease that this client failed to revoke. */
  close(): void {
    if (this.#file !== undefined) closeSync(this.#file.fd);
  }

  #register(): string {
    // The host may lock a new file first, and take it for a dead process's.
    while (this.#file === undefined) {
      const path = join(this.#folder, randomBytes(8).toString('hex'));
      const fd = tryLockFile(path);
      if (fd !== undefined) this.#file = { path, fd };
    }
    return this.#file.path;
  }
}

/** Revokes the leases of dead owners, and removes their files. After a failure, call it again. */
export async function releaseDeadOwners(
  folder: string,
  kv: Pick<TxnKv, 'revokeLease'>,
): Promise<void> {
  for (const owner of readdirSync(folder).filter((name) => OWNER.test(name))) {
    const path = join(folder, owner);
    // Without the addon `tryLockFile` always succeeds, and `mayBeLocked` is always true.
    const fd = mayBeLocked(path) ? undefined : tryLockFile(path);
    if (fd === undefined) continue;
    try {
      // Listed again, because the owner may have added a lease just before it died.
      for (const name of readdirSync(folder).filter((each) => each.startsWith(`${owner}.`))) {
        await kv.revokeLease(name.slice(owner.length + 1)).catch((error: unknown) => {
          if (!hasCode(error, 'STORE_LEASE_NOT_FOUND')) throw error;
        });
        rmSync(join(folder, name), { force: true });
      }
      rmSync(path, { force: true });
    } finally {
      closeSync(fd);
    }
  }
}

function tolerate<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    return undefined;
  }
}
