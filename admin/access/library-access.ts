/**
 * How a command reaches the directory of `openStore`. For its owner, the command is one more
 * process that shares it. Another user, such as root, must leave no file there, even if it is
 * killed. So it only connects to a running host, or reads a copy. The owner too reads a copy of a
 * directory that no sole store has used, such as a stopped replica or a fresh restore, or that
 * has an earlier release's format: its program could not open it after a conversion.
 */
import { existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../base/error';
import { CommandError, describeFailure } from '../../base/failure';
import { copyToScratch } from '../../base/files/durable';
import { RealClock, WsNetwork } from '../../base/node';
import { lockForReading, UNKNOWN_HOLDER } from '../../base/node/disk/directory-lock';
import { nullLogger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import { OLD_FORMAT } from '../../store/legacy';
import { askEndpoint } from '../../store/wire';
import { IDENTITY_FILES } from '../../setup/data-dir/member-file';
import { makeScratch } from '../../backup/offline/open-member';
import { launchMember } from '../../runtime/library/store/member/launch-member';
import { openShared } from '../../runtime/library/store/shared/open-shared';
import {
  otherOwnerOf,
  holdSharedDirectory,
} from '../../runtime/library/store/shared/shared-directory';

/** The program's options are unknown. With these, a command drops no history. */
const AS_COMMAND = {
  bootstrap: false,
  historyKeptMs: Infinity,
  undeleteKeptMs: Infinity,
  quotaBytes: Number.MAX_SAFE_INTEGER,
  logger: nullLogger,
};
const COPIED = [...IDENTITY_FILES, 'state', 'wal', 'rejected', 'shared/deadlines'];
const HOST_TIMEOUT_MS = 10_000;
const MEMBER_HINT = 'For a member of a cluster, pass --endpoints.';

/**
 * `live`: the command writes or watches, so a copy of the store would not do. `observe`: it reads
 * for hours, so it must not be the host, which would suspend the program's quota and compaction.
 * `running`: it only connects to a host.
 */
export type Need = 'read' | 'live' | 'observe' | 'running';
type Use<T> = (network: Network, isCopy?: boolean) => Promise<T>;

/** Runs `use` with a network in which every address leads to the store in `directory`. */
export async function withLibraryStore<T>(directory: string, need: Need, use: Use<T>): Promise<T> {
  if (process.geteuid?.() === 0) rejectForeignLinks(directory, ['lock', 'shared', ...COPIED]);
  const owner = otherOwnerOf(directory);
  const mayHost = need === 'live' || (need === 'read' && existsSync(join(directory, 'shared')));
  if (owner === undefined && mayHost) {
    const opened = await share(directory, true).catch((error: unknown) => {
      if (need === 'read' && describeFailure(error).includes(OLD_FORMAT)) return undefined;
      throw error;
    });
    if (opened !== undefined) return use(opened.network).finally(() => opened.store.close());
  }
  const lock = await lockForReading(directory);
  if ('heldBy' in lock) return connect(directory, lock.heldBy ?? UNKNOWN_HOLDER, use);
  if (need === 'live' || need === 'running') {
    await lock.release();
    if (need === 'running') throw new CommandError(`The store in ${directory} is not running.`);
    throw new CommandError(
      `${directory} is closed and belongs to user ${owner}. Run this command as that user.`,
    );
  }
  const copy = await copyOf(directory).finally(() => lock.release());
  try {
    const { store, network } = await share(copy, false);
    return await use(network, true).finally(() => store.close());
  } catch (error) {
    if (!(error instanceof Error) || !error.message.includes(copy)) throw error;
    throw new CommandError(error.message.replaceAll(copy, directory));
  }
}

/** A user's link must not make root read or change what is not that user's. */
function rejectForeignLinks(directory: string, names: readonly string[]): void {
  for (const path of names.map((name) => join(directory, name))) {
    const entry = lstatSync(path, { throwIfNoEntry: false });
    const target = statSync(path, { throwIfNoEntry: false });
    if (entry?.isSymbolicLink() === true && entry.uid !== 0 && entry.uid !== target?.uid) {
      throw new CommandError(
        `${path} is a link to a file that user ${entry.uid} does not own. Run this command as that user.`,
      );
    }
    if (target?.isDirectory() === true) rejectForeignLinks(path, readdirSync(path));
  }
}

function share(directory: string, keepsOldFormat: boolean): ReturnType<typeof openShared> {
  return openShared({ ...AS_COMMAND, directory }, launchMember, { keepsOldFormat }).catch(
    (error: unknown) => {
      throw hasCode(error, 'STORE_UNREACHABLE')
        ? new CommandError(`${error.message} ${MEMBER_HINT}`)
        : error;
    },
  );
}

async function connect<T>(directory: string, holder: string, use: Use<T>): Promise<T> {
  const shared = holdSharedDirectory(directory);
  const network = new WsNetwork({ security: { kind: 'plaintext' }, socketPath: shared.socketPath });
  try {
    const host = await askEndpoint({ network, clock: new RealClock() }, directory, HOST_TIMEOUT_MS);
    if (host.reachable) return await use(network);
    throw new CommandError(
      `${directory} is locked by ${holder}, which does not respond (${host.reason}). It may be ` +
        `starting, or may have opened the directory without "shared: true". ${MEMBER_HINT}`,
    );
  } finally {
    shared.held.close();
  }
}

/** The copy is removed at the exit, which a signal or a closed pipe causes at any moment. */
async function copyOf(directory: string): Promise<string> {
  const copy = makeScratch();
  process.once('exit', () => rmSync(copy, { recursive: true, force: true, maxRetries: 5 }));
  for (const name of COPIED) {
    if (existsSync(join(directory, name)))
      await copyToScratch(join(directory, name), join(copy, name));
  }
  return copy;
}
