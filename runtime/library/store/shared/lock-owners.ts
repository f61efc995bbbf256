/**
 * Ties locks to the lives of their processes: the host revokes the leases of those that have died.
 *
 * Each client holds a kernel lock on an empty file `OWNER`, and keeps an empty file `OWNER.LEASE`
 * for the lease of each of its locks. A frozen process keeps its kernel lock. A lock whose file
 * cannot be written gets a TTL. The files are not synced, and a power cut may lose them. So each
 * new host also revokes the lifelong leases that have no file.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isAborted } from '../../../../base/async/is-aborted';
import { hasCode } from '../../../../base/error';
import { systemCode } from '../../../../base/node/errors';
import { mayBeLocked, tryLockFile } from '../../../../base/node/disk/file-lock';
import type { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { delay, type Clock } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import { describeWithCauses } from '../../../../base/thrown';
import { LIFELONG_TTL_SECONDS, type LockTracker } from '../../../../store/client';
import type { ServedStore } from '../../../../store/wire';

const OWNER = /^[0-9a-f]{16}$/;
/** Interval at which the host checks for locks of dead processes. */
const RELEASE_INTERVAL_MS = 250;

type OwnerStore = Pick<ServedStore, 'revokeLease' | 'leaseList' | 'leaseTimeToLive'>;

/** The files of one client. */
export class LockOwner implements LockTracker {
  readonly #folder: string;
  /** The files of lifelong leases that the client has lost or failed to revoke, by lease. */
  readonly #abandoned = new Map<string, string>();
  #file: { readonly path: string; readonly fd: number } | undefined;
  #hasFileLocks: boolean | undefined;
  #isClosed = false;

  constructor(folder: string) {
    this.#folder = folder;
  }

  register(): boolean {
    this.#hasFileLocks ??= tolerate(() => {
      // Without the addon, a second lock on the same file is granted too.
      const fd = tryLockFile(this.#ownPath());
      if (fd !== undefined) closeSync(fd);
      return fd === undefined;
    });
    return this.#hasFileLocks === true;
  }

  track(leaseId: string): ReturnType<LockTracker['track']> {
    // The folder's path may lead elsewhere by now.
    if (this.#isClosed) return undefined;
    return tolerate(() => {
      const path = `${this.#ownPath()}.${leaseId}`;
      writeFileSync(path, '', { mode: 0o600 });
      return (needsRevoke: boolean) => {
        if (needsRevoke) this.#abandoned.set(leaseId, path);
        else tolerate(() => rmSync(path, { force: true }));
      };
    });
  }

  /** Revokes the leases that would otherwise last as long as this process. Call it periodically. */
  async revokeAbandoned(kv: Pick<OwnerStore, 'revokeLease'>): Promise<void> {
    for (const [leaseId, path] of this.#abandoned) {
      await revoke(kv, leaseId);
      this.#abandoned.delete(leaseId);
      rmSync(path, { force: true });
    }
  }

  /** The host removes the files, along with any lease that this client failed to revoke. */
  close(): void {
    // A later `register` would take a kernel lock that nothing releases.
    this.#hasFileLocks = false;
    this.#isClosed = true;
    if (this.#file !== undefined) closeSync(this.#file.fd);
  }

  #ownPath(): string {
    // The host may lock a new file first, and take it for a dead process's.
    while (this.#file === undefined) {
      const path = join(this.#folder, randomBytes(8).toString('hex'));
      const fd = tryLockFile(path);
      if (fd !== undefined) this.#file = { path, fd };
    }
    return this.#file.path;
  }
}

/** What the member that has the directory needs to release locks. */
export interface OwnerWatch {
  readonly folder: string;
  /** What `folder` is anchored to. */
  readonly directory?: HeldDirectory | undefined;
  readonly kv: OwnerStore;
  readonly clock: Clock;
  readonly logger: Logger;
  /** If false, no new owner can connect, and the watch ends with the last one. */
  readonly isShared: boolean;
  /** Called after each round that succeeds. */
  readonly onReleased: () => void;
}

/** Releases the locks of dead owners until `signal` aborts. It never rejects. */
export async function watchOwners(watch: OwnerWatch, signal: AbortSignal): Promise<void> {
  const { folder, kv, clock, logger, isShared, onReleased } = watch;
  let isFirst = true;
  let lastError = '';
  while (!signal.aborted) {
    try {
      await releaseDeadOwners(folder, kv);
      if (isFirst) await releaseOrphans(folder, kv);
      isFirst = false;
      onReleased();
      if (!isShared && ownersIn(folder).length === 0) return;
    } catch (cause) {
      const error = describeWithCauses(watch.directory?.explain(cause) ?? cause);
      // The program reports a directory that is gone.
      if (!isAborted(signal) && error !== lastError && systemCode(cause) !== 'ENOENT') {
        logger.warn('failed to release the locks of a dead process', { error });
      }
      lastError = error;
    }
    await delay(clock, RELEASE_INTERVAL_MS, signal);
  }
}

/** Revokes the lifelong leases that no owner has recorded. */
async function releaseOrphans(folder: string, kv: OwnerStore): Promise<void> {
  const { leaseIds } = await kv.leaseList();
  const recorded = recordedIn(folder);
  // The list ends with the latest expiries.
  for (const leaseId of leaseIds.toReversed()) {
    if (recorded.has(leaseId)) continue;
    const { ttlSeconds } = await kv.leaseTimeToLive(leaseId);
    if (ttlSeconds > 0 && ttlSeconds < LIFELONG_TTL_SECONDS / 2) return;
    if (ttlSeconds !== LIFELONG_TTL_SECONDS) continue;
    // An owner registers, grants the lease, records it, and then puts the lock's key. Reading in
    // the reverse order spares a lease whose owner is between two of these steps.
    const { keys } = await kv.leaseTimeToLive(leaseId, { withKeys: true });
    const mayBeOwned =
      keys.length > 0 ? recordedIn(folder).has(leaseId) : ownersIn(folder).length > 0;
    if (!mayBeOwned) await revoke(kv, leaseId);
  }
}

/** Revokes the leases of dead owners, and removes their files. */
async function releaseDeadOwners(folder: string, kv: OwnerStore): Promise<void> {
  for (const owner of ownersIn(folder)) {
    const path = join(folder, owner);
    // Without the addon `tryLockFile` always succeeds, and `mayBeLocked` is always true.
    const fd = mayBeLocked(path) ? undefined : tryLockFile(path);
    if (fd === undefined) continue;
    try {
      // Listed again, because the owner may have added a lease just before it died.
      for (const name of readdirSync(folder).filter((each) => each.startsWith(`${owner}.`))) {
        await revoke(kv, name.slice(owner.length + 1));
        rmSync(join(folder, name), { force: true });
      }
      rmSync(path, { force: true });
    } finally {
      closeSync(fd);
    }
  }
}

function ownersIn(folder: string): string[] {
  return readdirSync(folder).filter((name) => OWNER.test(name));
}

/** The leases whose file and whose owner's file both exist. */
function recordedIn(folder: string): Set<string> {
  const names = new Set(readdirSync(folder));
  const files = [...names].map((name) => name.split('.'));
  return new Set(files.flatMap(([owner = '', ...leaseId]) => (names.has(owner) ? leaseId : [])));
}

async function revoke(kv: Pick<OwnerStore, 'revokeLease'>, leaseId: string): Promise<void> {
  await kv.revokeLease(leaseId).catch((error: unknown) => {
    if (!hasCode(error, 'STORE_LEASE_NOT_FOUND')) throw error;
  });
}

function tolerate<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    return undefined;
  }
}
