/**
 * Takes back what a member's first start has stored, when that start fails. The stored founders and
 * addresses would otherwise override the corrected options of the next one.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncDirectorySync } from '../../base/files/durable';
import type { HeldDirectory } from '../../base/node/disk/held-directory';
import { hasHadLog } from './lost-data';
import { updateMemberFile } from './member-file';

/**
 * What a first start creates, in the order of its removal. The founders go first, so that a crash
 * in between leaves a directory that takes them again.
 */
const CREATED = {
  store: ['state', 'member-hints.json', 'wal', 'member.json'],
  raft: ['snapshot', 'wal'],
};

/**
 * Call this under the directory's lock, before the start writes. The result removes the member's
 * files, or does nothing if there were any before. Call it only while the lock is still held, and
 * only if no peer can have seen the member: a peer would reject its next log (R66).
 */
export function prepareUndo(held: HeldDirectory, kind: keyof typeof CREATED): () => void {
  const names = CREATED[kind];
  // macOS ignores the case, so a user's `Snapshot` would be removed too.
  const before = held.useSync((at) => readdirSync(at)).map((name) => name.toLowerCase());
  if (names.some((name) => before.includes(name))) return () => undefined;
  return () => {
    if (held.loss() !== undefined) return;
    held.useSync((at) => {
      // After a crash in between, the member must not seem to have lost its data.
      if (hasHadLog(at)) updateMemberFile(at, { phase: 'new' });
      for (const name of names) {
        held.forget(name);
        rmSync(join(at, name), { recursive: true, force: true });
        syncDirectorySync(at);
      }
    });
  };
}
