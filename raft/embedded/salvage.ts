/**
 * Gives a program the state of a member whose cluster has ended, with every command of its log.
 *
 * Commands that are not known to be committed count too: a leader acknowledges a command before any
 * member stores that commit. So the state may contradict the cluster's, and is not saved.
 */
import { hasCode } from '../../base/error';
import { describeThrown } from '../../base/thrown';
import type { Index, LogReader, MemberId } from '../core';
import { raftError } from '../errors';
import { checkInstalled, recoverLog } from '../wal/recover';
import { REPLACE_MEMBER } from '../wal/remedy';
import type { RaftStateMachine, SalvagedState } from './contract';
import { decodeEntry } from './entry-codec';
import { unusable, WAL_DIRECTORY } from './open-directory';
import type { EmbeddedOptions } from './options';
import { requireSynchronous } from './program-machine';
import { decodeSnapshotFile, SNAPSHOT_FILE, type StoredSnapshot } from './snapshot-file';
import { decodeState } from './state-codec';
import { decodeValue } from './value-codec';

const REMEDY = 'Salvage the directory of another member';
const DAMAGE_REMEDY = `${REMEDY}, or see "A corrupt WAL" in docs/store/recovery.md`;

/** The caller holds the lock of the directory. */
export interface SalvageOptions extends Pick<EmbeddedOptions, 'directory' | 'disk' | 'logger'> {
  readonly machine: Pick<RaftStateMachine, 'apply' | 'restore'>;
  readonly idOf: (clusterId: string, name: string) => MemberId;
}

/** Restores the snapshot and applies the log. Calls neither function if a part is missing. */
export async function salvageState(options: SalvageOptions): Promise<SalvagedState> {
  const { machine, logger } = options;
  const snapshot = await readSnapshot(options);
  const log = await readLog(options, snapshot);
  const restore: (state: unknown) => unknown = machine.restore;
  requireSynchronous('restore', restore(decodeState(snapshot.state)));
  const failedIndexes: number[] = [];
  if (log === undefined) {
    return { term: snapshot.meta.term, index: snapshot.meta.index, failedIndexes };
  }
  for (const { index, value } of commandsAfter(log, snapshot.meta.index)) {
    const command = decodeValue(value);
    let result: unknown;
    try {
      result = machine.apply(command, index);
    } catch (error) {
      failedIndexes.push(index);
      logger.warn('apply threw', { index, error: describeThrown(error) });
    }
    requireSynchronous('apply', result);
  }
  const index = log.lastIndex();
  return { term: log.termAt(index) ?? snapshot.meta.term, index, failedIndexes };
}

/** The program's commands after an index, without those that their fence excludes. */
export function commandsAfter(
  log: LogReader,
  after: number,
): readonly { readonly index: Index; readonly value: Uint8Array }[] {
  if (after >= log.lastIndex()) return [];
  const entries = log.entries((after + 1) as Index, (log.lastIndex() + 1) as Index, Infinity);
  return entries.flatMap(({ kind, data, index, term }) => {
    if (kind !== 'normal' || data.length === 0) return [];
    const proposal = decodeEntry(data);
    const isCommand = proposal.kind === 'command' && proposal.fence === term;
    return isCommand ? { index, value: proposal.value } : [];
  });
}

async function readSnapshot(options: SalvageOptions): Promise<StoredSnapshot> {
  const bytes = await options.disk.readFile(SNAPSHOT_FILE);
  const snapshot = bytes && decodeSnapshotFile(bytes);
  if (snapshot === undefined) {
    throw unusable(options, `its snapshot is missing, corrupt or has a newer format. ${REMEDY}`);
  }
  if (snapshot.table.members.length > 0) return snapshot;
  throw unusable(options, `its member has never received the cluster's state. ${REMEDY}`);
}

/** Undefined if the snapshot has replaced the whole log, which does not say so yet (R44). */
async function readLog(
  options: SalvageOptions,
  { clusterId, name, meta, isInstalled }: StoredSnapshot,
): Promise<LogReader | undefined> {
  const { disk, logger, idOf } = options;
  const found = await recoverLog({
    disk,
    directory: WAL_DIRECTORY,
    clusterId,
    memberId: idOf(clusterId, name),
    logger,
    releasedIndex: 0 as Index,
    durableAppliedIndex: meta.index,
    catchUpBytes: 0,
  }).catch((error: unknown) => {
    if (!hasCode(error, 'RAFT_LOG_DAMAGED')) throw error;
    throw raftError(error.code, error.message.replace(REPLACE_MEMBER, DAMAGE_REMEDY));
  });
  if (found === undefined) throw unusable(options, `its WAL is missing. ${REMEDY}`);
  const { log, lostEnd } = found;
  if (lostEnd !== undefined && lostEnd.index > meta.index) {
    const hole = `its WAL lacks index ${log.lastIndex() + 1} to ${lostEnd.index}`;
    throw unusable(options, `${hole}. ${DAMAGE_REMEDY}`);
  }
  if (isInstalled && checkInstalled(log, meta, meta.index)) return undefined;
  if (log.termAt(meta.index) === meta.term) return log;
  throw unusable(options, `its WAL does not continue its snapshot. ${REMEDY}`);
}
