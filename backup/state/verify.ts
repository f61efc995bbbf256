/** Checks a stopped member's WAL and state for corruption, as a start would recover them (S3). */
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import { inspectLog, type Index, type LogReport } from '../../raft';
import { isStoreError } from '../../store';
import { openCurrentLayout } from '../../store/legacy';
import { META_KEYS } from '../../store/mvcc';
import {
  Applier,
  describeOtherLog,
  hasOtherLog,
  isLogDeferred,
  isSoleVoter,
} from '../../store/replica';
import { SnapshotCheck, StateStore } from '../../store/state';
import type { OfflineMember } from './offline-member';
import type { OnProgress } from '../file/progress';

/** What an intact member holds. */
export interface VerifiedMember {
  readonly revision: number;
  readonly keys: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

const LOG_REMEDY =
  'start the member: it recovers if its state or its peers cover the damage, and otherwise ' +
  'says what is lost and how to go on';
const STATE_REMEDY =
  'start the member to rebuild its state from a peer. In a single-member cluster, restore the ' +
  'latest backup (keelson snapshot restore), or go on with what is readable (keelson repair DIR)';

/**
 * Reads every record; throws a `CommandError` that names the corruption and its remedy. A `blank`
 * member has neither a state nor a WAL, which a first start creates in this order.
 */
export async function verifyMember(
  member: OfflineMember,
  onProgress?: OnProgress,
): Promise<VerifiedMember | 'blank'> {
  const log = await inspectLog(member.disk, 'wal');
  checkOwner(member, log);
  if (log.damage !== undefined) {
    const { name, at, what } = log.damage;
    throw new CommandError(`CORRUPT WAL, ${name}, byte ${at}: ${what}; ${LOG_REMEDY}.`);
  }
  const state = await verifyState(member, log, onProgress);
  if (typeof state === 'string') {
    if (!(await member.disk.list('')).includes('wal')) return 'blank';
    const hasWholeLog = log.segments.length > 0 && log.log.firstIndex() === 1;
    const remedy = hasWholeLog ? 'start the member: it rebuilds the state from its WAL' : undefined;
    throw damagedState(`the database is ${state}`, remedy);
  }
  if (!(await isLogDeferred(member.disk, state.index))) checkBothFit(log, state);
  // An installed snapshot may be ahead of the log.
  const lastIndex = Math.max(state.index, log.log.lastIndex());
  const lastTerm = Math.max(state.term, log.log.termAt(log.log.lastIndex()) ?? 0);
  return { revision: state.revision, keys: state.keys, lastIndex, lastTerm };
}

function checkOwner({ clusterId, memberId }: OfflineMember, { segments }: LogReport): void {
  for (const { header } of segments) {
    if (header === undefined) continue;
    if (header.clusterId === clusterId && header.memberId === memberId) continue;
    throw new CommandError(
      `The WAL belongs to member ${header.memberId} of cluster ${header.clusterId}, but ` +
        `member.json names ${memberId} of ${clusterId}. Put this member's own files back, or ` +
        'replace it.',
    );
  }
}

interface SoundState {
  readonly index: number;
  readonly term: number;
  /** The index of the snapshot that the state was installed from; 0 for none. */
  readonly installedIndex: number;
  readonly revision: number;
  readonly keys: number;
}

async function verifyState(
  { disk, engines, clusterId, memberId, clock, location }: OfflineMember,
  log: LogReport,
  onProgress?: OnProgress,
): Promise<SoundState | 'missing' | 'empty'> {
  // Opening a missing database would create an empty one.
  if (!(await disk.list('state')).some((name) => /^\d+$/.test(name))) return 'missing';
  try {
    const engine = await openCurrentLayout(engines, { clusterId, clock });
    if (engine.getSync(META_KEYS.applied) === undefined) return 'empty';
    const store = await StateStore.open({ engine, clusterId });
    if (isSoleVoter(store, memberId)) {
      const logId = log.segments[0]?.header?.logId;
      const isOther = logId !== undefined && (await hasOtherLog(disk, store, logId));
      if (isOther) throw new CommandError(`${describeOtherLog(location)}.`);
      await applyLastWrites(store, log);
    }
    const { keys } = await readAll(store, onProgress);
    const installedIndex = store.installedSnapshot()?.index ?? 0;
    const { index, term } = store.applied();
    return { index, term, installedIndex, revision: store.revision(), keys };
  } catch (error) {
    if (!isStoreError(error) || !hasCode(error, 'STORE_CORRUPT')) throw error;
    const { what } = error.details;
    throw damagedState(typeof what === 'string' ? what : error.message);
  }
}

/** Applies what a crash has left only in a sole voter's WAL, so that it is counted too (S6). */
async function applyLastWrites(store: StateStore, { log }: LogReport): Promise<void> {
  const applier = new Applier({ current: store });
  const { index, confState } = applier.applied();
  if (index < log.firstIndex() - 1 || index >= log.lastIndex()) return;
  for (const entry of log.entries((index + 1) as Index, (log.lastIndex() + 1) as Index, Infinity)) {
    if (entry.kind === 'confChange') break;
    await applier.apply([entry], confState);
  }
  await store.flusher.idle();
}

/** Runs a snapshot export through the receiver's checks, which cover every record. */
async function readAll(store: StateStore, onProgress?: OnProgress): Promise<SnapshotCheck> {
  const source = store.export();
  const check = new SnapshotCheck((await source.meta()).header);
  for (;;) {
    const piece = await source.next(1024 * 1024);
    if (piece === undefined) break;
    check.look(piece);
    onProgress?.('verifying', check.offset);
  }
  check.finish();
  source.close();
  return check;
}

function checkBothFit(
  { log }: LogReport,
  { index: appliedIndex, installedIndex }: SoundState,
): void {
  // An installed snapshot may be ahead of the log after a crash. The next start adds its mark.
  if (appliedIndex > log.lastIndex() && appliedIndex > installedIndex) {
    throw new CommandError(
      `CORRUPT WAL: last index ${log.lastIndex()} is below applied index ${appliedIndex}; ` +
        `${LOG_REMEDY}.`,
    );
  }
  if (appliedIndex >= log.firstIndex() - 1) return;
  throw damagedState(
    `the applied index is ${appliedIndex}, but the WAL starts at ${log.firstIndex()}`,
  );
}

function damagedState(what: string, remedy = STATE_REMEDY): CommandError {
  return new CommandError(`CORRUPT STATE: ${what}; ${remedy}.`);
}
