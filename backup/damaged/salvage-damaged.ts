/**
 * Saves all that is readable of a stopped member whose state is damaged, as an ordinary backup.
 *
 *   tables, logs ─collect─► scratch engine ─assess─► state ─replay the WAL─► snapshot file
 *                     └─ holes ───────────────┴─► doubts ──────┴─► report
 *
 * The member's files are only read. A key outside the reported ranges is as the member had it.
 */
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import type { Disk } from '../../base/ports/disk';
import { EMPTY_AUTH_TABLE, ROOT, type AuthTable } from '../../store/auth';
import type { RepairOptions } from '../../raft';
import type { AllRuns } from '../../raft/wal/assess';
import type { MemberAddress } from '../../store/membership';
import { readAll, type EngineEntry, type EngineSet, type KvEngine } from '../../store/engine';
import { LevelRemains } from '../../store/engine/level/recovery/remains';
import { describeOtherLog } from '../../store/replica';
import { revisionAtTime } from '../../store/first-revision';
import { asRange } from '../../store/key-range';
import type { KeyRange, Revision } from '../../store/kv';
import {
  authDifferences,
  decodeMember,
  decodeWalId,
  emptyApplied,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  RecordWriter,
  SCHEMA_VERSION,
  type AppliedRecord,
  type StoredPut,
} from '../../store/mvcc';
import { SnapshotCheck, StateStore } from '../../store/state';
import type { StoreTuning } from '../../store/tuning';
import type { OnProgress } from '../file/progress';
import { checkedPieces } from '../state/save';
import { hasSeenAuth } from '../../store/replica';
import { writeSnapshotFile } from '../file/snapshot-file';
import { assessState, LOST_VALUE, type Assessed, type LostChanges } from './assess';
import { collect, layoutOf, nothingCollected, type Collected } from './collect';
import type { Cause, Doubts } from './doubts';
import { afterRaise, readWal, replay, type WalTail } from './replay';
import { isLive, putChanges, settle } from './settle';

/** Above any revision that a client has seen. Its cache has keys that the snapshot lacks. */
const PARTIAL_BUMP = 1_000_000_000;
const SHOWN_LEASES_MAX = 20;
const PIECE_BYTES = 1024 * 1024;

/** The member, and where its data goes. */
export interface SalvageOptions {
  /** Rooted at the member's directory. */
  readonly disk: Disk;
  readonly location: string;
  readonly clusterId: string;
  readonly memberId: string;
  /** Empty, and disposable. It needs room for the state. */
  readonly scratch: EngineSet;
  /** For an older layout: a disk whose `state` is a converted copy. Fails if that is damaged. */
  readonly convert: () => Promise<Disk>;
  readonly target: string;
  readonly madeMs: number;
  /** Accepts a snapshot without authentication, of a store that may have had it. */
  readonly allowAuthOff: boolean;
  /** Other members, whose WALs fill the holes of its own. */
  readonly from?: RepairOptions['from'];
  /** Called once the files are read. It may throw to end the salvage. */
  readonly onRemains?: (remains: SalvagedRemains) => void;
  readonly tuning?: StoreTuning;
  readonly onProgress?: OnProgress | undefined;
}

/** What is readable of a member's place in its cluster, which the snapshot leaves out. */
export interface SalvagedRemains {
  readonly position: AppliedRecord;
  /** Empty if the damage may hide one that the position does not name either. */
  readonly members: readonly MemberAddress[];
  readonly wal: AllRuns | undefined;
}

/** Keys that may be missing, outdated, or deleted since. */
export interface DoubtfulRange extends KeyRange {
  readonly cause: Cause;
  /** How many keys of the range the snapshot has. */
  readonly savedKeys: number;
}

/** What was saved, and what was not. */
export interface SalvageReport {
  /** Whether the snapshot has exactly the member's keys, leases, users and roles. */
  readonly isComplete: boolean;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
  readonly ranges: readonly DoubtfulRange[];
  readonly lostChanges: readonly LostChanges[];
  /** What else is lost, in sentences. */
  readonly losses: readonly string[];
  /** The damaged files, whether or not they lose anything. */
  readonly damage: readonly string[];
  /** The other members of its cluster, which may have later writes. */
  readonly peers: number;
}

/** Writes the snapshot. Throws a `CommandError` if nothing is readable. */
export async function salvageDamaged(options: SalvageOptions): Promise<SalvageReport> {
  const { clusterId, memberId, tuning, onProgress } = options;
  const remains = await openRemains(options);
  const { engine, tail, peers, ...assessed } = await recoverState(options, remains);
  const { doubts, lostChanges } = assessed;
  const open = (): Promise<StateStore> =>
    StateStore.open({ engine, clusterId, storesIndex: false, ...(tuning && { tuning }) });
  const state = await afterRaise(await open(), tail);
  await replay(state, tail, doubts, { memberId, hasSeenAuth: await hasSeenAuth(options.disk) });
  const lost = await stillLost(state, assessed).finally(() => state.close());
  const auth = usableAuth(state.auth(), doubts, options);
  const losses = describeLosses(assessed, auth);
  const isComplete = !doubts.hasKeys && losses.length === 0;
  const revision = isComplete ? state.revision() : bumped(state.revision(), options.madeMs);

  await putChanges(
    engine,
    [...lost.values()].filter((older) => older !== undefined),
  );
  await settle(engine, {
    clusterId,
    position: { ...emptyApplied(), revision, compactRevision: revision },
    isKept: (put) => {
      const id = bytesId(put.keyValue.key);
      return lost.has(id) ? put.main === lost.get(id)?.main : isLive(state.index, put);
    },
    cleared: [NAMESPACE.auth, NAMESPACE.user, NAMESPACE.role, NAMESPACE.alarm, NAMESPACE.session],
    added: recordsOfAuth(auth),
    onProgress,
  });
  const saved = await open();
  const { keys } = saved.index;
  const ranges = Object.entries(doubts.keys).flatMap(([cause, each]) =>
    each.ranges.map((range) => {
      return { ...range, cause: cause as Cause, savedKeys: saved.index.count(range, revision) };
    }),
  );
  if (keys === 0 && ranges.length > 0) {
    throw new CommandError(`No key in ${options.location} is readable. Restore a backup.`);
  }
  const bytes = await writeSnapshot(saved, options).finally(() => saved.close());
  const damage = [...remains.damage];
  return { isComplete, revision, keys, bytes, ranges, lostChanges, losses, damage, peers };
}

/** Not beyond the clock's revision, or a later restore of a backup would go back (S97). */
function bumped(revision: Revision, nowMs: number): Revision {
  const byTime = revisionAtTime(nowMs, revision);
  return Math.min(revision + PARTIAL_BUMP, byTime > revision ? byTime : Infinity) as Revision;
}

async function openRemains({ disk, convert }: SalvageOptions): Promise<LevelRemains> {
  const remains = await LevelRemains.open(disk, 'state');
  const layout = await layoutOf(remains);
  if (layout === SCHEMA_VERSION) return remains;
  if (layout < SCHEMA_VERSION) return LevelRemains.open(await convert(), 'state');
  throw new CommandError(
    `The state has unsupported layout version ${layout}. Use the keelson version that wrote it.`,
  );
}

/** The best state that the files give, and the entries that follow it. */
async function recoverState(
  options: SalvageOptions,
  remains: LevelRemains,
): Promise<Assessed & { engine: KvEngine; tail: WalTail; peers: number }> {
  const { disk, from, scratch, clusterId, memberId, onProgress, onRemains } = options;
  const { entries: wal, runs, tailAfter } = await readWal(disk, { from, clusterId });
  const isInWal = (position: AppliedRecord): boolean => tailAfter(position).afterGap === undefined;
  const engine = await scratch.open();
  const collected = await collect({ remains, engine, isInWal, onProgress });
  const { position } = collected;
  const noted = collected.meta.get(bytesId(META_KEYS.walId));
  if (noted !== undefined && runs !== undefined && decodeWalId('', noted) !== runs.header.logId) {
    throw new CommandError(
      `${describeOtherLog(options.location)}. To save only the state, move the folder wal away.`,
    );
  }
  onRemains?.({ position, members: await membersIn(engine, collected), wal: runs });
  const assessed = await assessState(engine, collected, { clusterId, wal, onProgress });
  const peers = position.configuration.voters.filter((id) => id !== memberId).length;
  const { hasKeys, isAuthInDoubt, leases, commands, values } = assessed.doubts;
  const isWalWhole = isInWal(position) && isInWal(emptyApplied());
  if (!isWalWhole || !(hasKeys || !values.isEmpty || isAuthInDoubt || leases || commands)) {
    return { ...assessed, engine, tail: tailAfter(position), peers };
  }
  // The WAL of a young store still has every entry.
  const empty = await scratch.create();
  const start = await assessState(empty, nothingCollected(), { clusterId, wal });
  return { ...start, engine: empty, tail: tailAfter(emptyApplied()), peers };
}

async function membersIn(
  engine: KvEngine,
  { holes, position }: Collected,
): Promise<MemberAddress[]> {
  const records = await readAll(engine, namespaceBounds(NAMESPACE.member));
  // A readable configuration names all members, so it shows what a hole may hide.
  const isWhole = !holes.hasAny(NAMESPACE.member) || position.configuration.voters.length > 0;
  return isWhole ? records.map(({ key, value }) => decodeMember('', key, value)) : [];
}

/** Lists the keys whose values no entry has replaced. Each comes with its older version, if any. */
async function stillLost(
  state: StateStore,
  { lostVersions, doubts }: Assessed,
): Promise<Map<string, StoredPut | undefined>> {
  const lost = new Map<string, StoredPut | undefined>();
  for (const [id, { pair, older }] of lostVersions) {
    const { keyValue } = await state.ranges.get(pair.key);
    if (keyValue === undefined || !equalBytes(keyValue.value, LOST_VALUE)) continue;
    doubts.keys.unreadable.add(asRange(pair));
    // The older version's own lease may have ended.
    lost.set(id, older && { ...older, keyValue: { ...older.keyValue, leaseId: keyValue.leaseId } });
  }
  return lost;
}

/** Resolves with the size of the file, which gets its name only if a restore would accept it. */
async function writeSnapshot(state: StateStore, options: SalvageOptions): Promise<number> {
  const { target, madeMs, onProgress } = options;
  const source = state.export('backup');
  const { header } = await source.meta();
  const reading = { next: () => source.next(PIECE_BYTES) };
  const pieces = checkedPieces(reading, new SnapshotCheck(header), onProgress);
  return writeSnapshotFile(target, { madeMs, header }, pieces);
}

/** The first revision of a table means that it has no records. */
function recordsOfAuth(auth: AuthTable): EngineEntry[] {
  const isFirst = auth.revision <= EMPTY_AUTH_TABLE.revision;
  if (isFirst && auth.users.size + auth.roles.size === 0) return [];
  const stored = isFirst ? { ...auth, revision: auth.revision + 1 } : auth;
  return [...authDifferences(new RecordWriter(), EMPTY_AUTH_TABLE, stored)].flatMap(
    ({ new: record }) => (record ? [{ key: record.engineKey, value: record.engineValue }] : []),
  );
}

/** Lost records must neither open the store unasked, nor lock its root out. */
function usableAuth(auth: AuthTable, doubts: Doubts, options: SalvageOptions): AuthTable {
  const hasRoot = auth.users.get(ROOT)?.roles.includes(ROOT) === true;
  if (auth.isEnabled ? hasRoot : !doubts.authSwitch) return auth;
  if (options.allowAuthOff) return { ...auth, isEnabled: false, tokenSecret: '' };
  const lost = auth.isEnabled
    ? 'Authentication was on, and the user root is unreadable'
    : 'The damage hides whether authentication was on';
  throw new CommandError(
    `${lost}, so a restored store would be open to every client. Nothing was saved. ` +
      'To accept that, repeat the command with --allow-auth-off.',
  );
}

function describeLosses(
  { doubts, lostChanges, missingLeases }: Assessed,
  auth: AuthTable,
): string[] {
  const shown = missingLeases.slice(0, SHOWN_LEASES_MAX).join(', ');
  const more = missingLeases.length - SHOWN_LEASES_MAX;
  const losses = [
    ...lostChanges.map(describeChanges),
    doubts.isAuthInDoubt &&
      'Users, roles and passwords may be missing or outdated. Authentication is ' +
        (auth.isEnabled ? 'on' : 'OFF') +
        ' in the snapshot.',
    doubts.leases && 'Leases may be missing, or may have ended.',
    missingLeases.length > 0 &&
      'These leases were lost, and now keep their keys until you revoke them: ' +
        `${shown}${more > 0 ? ` and ${more} more` : ''}.`,
    doubts.shiftedFrom !== undefined &&
      `Keys written from WAL entry ${doubts.shiftedFrom} on may have other revisions than they had.`,
  ];
  return losses.filter((loss) => loss !== false);
}

function describeChanges({ firstRevision, lastRevision, countMin }: LostChanges): string {
  const revisions =
    firstRevision === lastRevision
      ? `revision ${firstRevision}`
      : `revisions ${firstRevision} to ${lastRevision}`;
  return (
    `Lost changes of ${revisions}: ${countMin > 0 ? `at least ${countMin}` : 'an unknown number'}. ` +
    'Their keys cannot be named: no readable index has them, and the WAL does not restore them. ' +
    `A saved key with a revision above ${lastRevision} was written after them.`
  );
}
