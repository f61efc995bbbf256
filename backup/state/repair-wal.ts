/** Repairs the WAL of a stopped member that cannot get past the damage by itself. */
import { CommandError } from '../../base/failure';
import {
  inspectLog,
  repairLog,
  simpleConfState,
  type MemberId,
  type RepairOptions,
  type RepairResult,
  type SnapshotMeta,
} from '../../raft';
import { readAll } from '../../store/engine';
import { hasLegacyLayout } from '../../store/legacy';
import {
  corrupt,
  decodeApplied,
  decodeMember,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
} from '../../store/mvcc';
import { StateStore } from '../../store/state';
import { walOptions, type OfflineMember } from './offline-member';

/** Where missing entries may come from, and whether they may be given up. */
export type RepairChoices = Pick<
  RepairOptions,
  'from' | 'isLossAccepted' | 'lossRemedy' | 'forget'
>;

/** Changes nothing if the WAL is intact and reaches the position that `readApplied` returns. */
export async function repairWal(
  member: Omit<OfflineMember, 'engines'>,
  readApplied: () => Promise<SnapshotMeta>,
  choices: RepairChoices,
): Promise<RepairResult> {
  const { disk, location } = member;
  await undoInterruptedRepair(member);
  const { segments, damage, log, wasCut } = await inspectLog(disk, 'wal');
  if (segments.length === 0) {
    throw new CommandError(`No WAL segments found in ${location}/wal: nothing to repair.`);
  }
  const applied = await readApplied();
  const isIntact = damage === undefined && applied.index <= log.lastIndex();
  if (isIntact && !wasCut) {
    throw new CommandError(`No corruption found in ${location}/wal: nothing was changed.`);
  }
  return repairLog({ ...walOptions(member), applied, ...choices });
}

/** Up to 0.5.0, a repair that ended between two renames left no WAL. Puts the corrupt one back. */
export async function undoInterruptedRepair({ disk }: Pick<OfflineMember, 'disk'>): Promise<void> {
  const names = await disk.list('');
  const kept = names.filter((name) => /^wal\.damaged-\d+$/.test(name));
  const last = kept.sort((a, b) => a.length - b.length).at(-1);
  if (last === undefined || !names.includes('wal.new')) return;
  if ((await disk.list('wal')).length > 0) return;
  await disk.rename(last, 'wal');
  await disk.syncDirectory('');
}

/** Makes a store's state durable, and returns its position and membership. It converts nothing. */
export async function storeApplied(member: OfflineMember): Promise<SnapshotMeta> {
  const { disk, engines, location, clusterId } = member;
  if (!(await disk.list('')).includes('state')) {
    throw new CommandError(
      `Cannot repair ${location}: state/ is missing, so the cluster membership is unknown.`,
    );
  }
  const engine = await engines.open();
  // The open checks the state. Every layout has the same records of its position and its members.
  if (hasLegacyLayout(engine)) await engine.flush();
  else await (await StateStore.open({ engine, clusterId })).close();
  const value = engine.getSync(META_KEYS.applied);
  if (value === undefined) throw corrupt(engine.location, 'meta record "applied" is missing');
  const { index, term, configuration } = decodeApplied(engine.location, value);
  const applied = { index, term, confState: configuration } as SnapshotMeta;
  const founders = (await readAll(engine, namespaceBounds(NAMESPACE.member))).map(
    (record) => decodeMember(engine.location, record.key, record.value).memberId as MemberId,
  );
  if (applied.confState.voters.length > 0) return applied;
  if (founders.length > 0) return { ...applied, confState: simpleConfState(founders) };
  throw new CommandError(`Cannot repair ${location}: its state records no cluster membership.`);
}
