/** Writes a snapshot of all that a stopped member has, in its state and in its WAL (S62). */
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import type { Index, SnapshotMeta } from '../../raft';
import { applyWholeLog } from '../../raft/node/apply-whole-log';
import { openOrHealWal } from '../../raft/wal/heal';
import { openCurrentLayout } from '../../store/legacy';
import type { MemberAddress } from '../../store/membership';
import { Applier, isLogDeferred } from '../../store/replica';
import { StateStore, type StateExport } from '../../store/state';
import { walOptions, type OfflineMember } from './offline-member';
import type { OnProgress } from '../file/progress';
import { writeSnapshotFile } from '../file/snapshot-file';

/** What a salvage reports besides the snapshot. */
export interface Salvaged {
  /** The last members that the member knew. */
  readonly members: readonly MemberAddress[];
  readonly warnings: readonly string[];
}

const PIECE_BYTES = 1024 * 1024;

/** `copy` must be disposable, because this applies entries that may never have been committed. */
export async function salvageMember(
  copy: OfflineMember,
  target: string,
  onProgress?: OnProgress,
): Promise<Salvaged> {
  const { clusterId, disk, location } = copy;
  const engine = await openCurrentLayout(copy.engines, copy);
  const served = { current: await StateStore.open({ engine, clusterId }) };
  try {
    if (served.current.members().members.size === 0) {
      throw new CommandError(`${location} has no state. Use another member, or a backup.`);
    }
    const warnings: string[] = [];
    if ((await disk.list('wal')).length > 0) await applyLog(copy, served);
    else if (!(await isLogDeferred(disk, served.current.applied().index))) {
      warnings.push(`${location} has no WAL, so its last writes may be missing.`);
    }
    const state = served.current;
    for (const { kind, memberId } of state.alarms()) {
      warnings.push(`Member ${memberId} had the alarm ${kind}. Alarms are not restored.`);
    }
    const source = state.export('backup');
    // Without a time, copies of a directory give equal files, and thus one cluster id.
    const head = { madeMs: 0, header: (await source.meta()).header };
    await writeSnapshotFile(target, head, piecesOf(source, onProgress));
    return { members: [...state.members().members.values()], warnings };
  } finally {
    await served.current.close();
  }
}

async function applyLog(copy: OfflineMember, served: { current: StateStore }): Promise<void> {
  const state = served.current;
  const installedSnapshot = state.installedSnapshot() as SnapshotMeta | undefined;
  const options = {
    ...walOptions(copy),
    durableAppliedIndex: state.durableAppliedIndex() as Index,
    ...(installedSnapshot && { installedSnapshot }),
  };
  const { location } = copy;
  const wal = await openOrHealWal(options, { location, applied: state.applied() as SnapshotMeta });
  if (wal.lostEnd !== undefined) {
    await wal.close();
    throw new CommandError(
      `The WAL in ${location} lacks index ${wal.log.lastIndex() + 1} to ${wal.lostEnd.index}. ` +
        'Use another member, or a backup. To accept that loss, restore the file that ' +
        `\`keelson snapshot salvage ${quoteForShell(location)} FILE\` saves.`,
    );
  }
  const stateMachine = new Applier(served);
  await applyWholeLog({ stateMachine, wal, initialVoters: [] }).finally(() => wal.close());
}

async function* piecesOf(source: StateExport, onProgress?: OnProgress): AsyncGenerator<Uint8Array> {
  for (let bytes = 0; ;) {
    const piece = await source.next(PIECE_BYTES);
    if (piece === undefined) return;
    onProgress?.('reading', (bytes += piece.length));
    yield piece;
  }
}
