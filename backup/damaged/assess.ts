/**
 * Turns the collected records into a state that opens, and what they lack into doubts. The hashes
 * have the last word: if the records match them, nothing current is lost but the values that the
 * index names. If they do not, and no hole or gap explains that, anything may be wrong.
 *
 * So a hole can mask a second damage that a merge has given valid checksums, if that leaves no bad
 * record and no gap.
 */
import { utf8 } from '../../base/encoding/bytes';
import { hash128ToHex, subtractHash128, type Hash128 } from '../../base/encoding/hash128';
import type { Entry } from '../../raft';
import type { KvEngine } from '../../store/engine';
import { asRange, overlapping } from '../../store/key-range';
import type { Revision } from '../../store/kv';
import { changeBounds, META_KEYS, NAMESPACE, type StoredPut } from '../../store/mvcc';
import type { OnProgress } from '../file/progress';
import { AppliedWrites } from './applied-writes';
import type { Collected } from './collect';
import { ALL_KEYS, Doubts } from './doubts';
import { findLostVersions, rebuildIndex, type LostVersion, type Rebuilt } from './rebuild-index';
import { recoverChange } from './recover-change';
import { recoverFromWal } from './recover-from-wal';
import { isLive, putChanges, settle, sumTables } from './settle';

const { lease, auth, user, role, member, removedMember, alarm, session } = NAMESPACE;
const AUTH_SWITCH_KEY = Uint8Array.of(auth, ...utf8('meta'));

/** Stands in for a lost value during the replay, which thus sees the key's revisions and lease. */
export const LOST_VALUE: Uint8Array = utf8('\0this value was lost\0');

/** Changes that are lost, and whose keys are unknown. */
export interface LostChanges {
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** At least so many. 0 in compacted history, whose remaining records are not numbered. */
  readonly countMin: number;
}

/** A state that is ready for the rest of the WAL. */
export interface Assessed {
  readonly doubts: Doubts;
  /** The keys that have {@link LOST_VALUE}. */
  readonly lostVersions: ReadonlyMap<string, LostVersion>;
  readonly lostChanges: readonly LostChanges[];
  /** Leases that keys name and the state lacked. They got the longest TTL. */
  readonly missingLeases: readonly string[];
}

/** What {@link assessState} needs besides the records. */
export interface AssessOptions {
  readonly clusterId: string;
  /** All readable entries, applied or not. */
  readonly wal: readonly Entry[];
  readonly onProgress?: OnProgress | undefined;
}

/** Completes the state in `engine`, at the collected position and without history. */
export async function assessState(
  engine: KvEngine,
  collected: Collected,
  options: AssessOptions,
): Promise<Assessed> {
  const { isApplied } = collected;
  const sums = await sumTables(engine);
  const expected = collected.position.stateHash.slice();
  subtractHash128(expected, sums.hash);
  const matches = ({ index }: Rebuilt): boolean =>
    isApplied && hash128ToHex(index.hash) === hash128ToHex(expected);
  let rebuilt = await rebuildIndex(engine, collected);
  if (isApplied && !matches(rebuilt)) {
    rebuilt = await withRecovered(engine, { collected, rebuilt, wal: options.wal }, expected);
  }
  const lostChanges = matches(rebuilt) ? [] : lostChangesOf(rebuilt, collected);
  const doubts = new Doubts();
  if (!isApplied || sums.crc !== collected.position.tablesCrc) doubtTables(doubts, collected);
  if (!matches(rebuilt)) doubtHashed(doubts, collected, lostChanges.length > 0);

  const { index } = rebuilt;
  const lostVersions = await findLostVersions(engine, index);
  for (const { pair } of lostVersions.values()) doubts.values.add(asRange(pair));
  await putChanges(engine, [...lostVersions.values()].map(standInOf));
  const missingLeases = await settle(engine, {
    ...options,
    position: { ...collected.position, revision: rebuilt.revision as Revision },
    isKept: (put) => isLive(index, put),
    // An outdated alarm would reject every entry.
    cleared: doubts.commands ? [alarm] : [],
  });
  doubts.leases ||= missingLeases.length > 0;
  return { doubts, lostVersions, lostChanges, missingLeases };
}

/** Adds the lost changes that the hash `expected` confirms to the engine and to its index. */
async function withRecovered(
  engine: KvEngine,
  found: {
    readonly collected: Collected;
    readonly rebuilt: Rebuilt;
    readonly wal: readonly Entry[];
  },
  expected: Hash128,
): Promise<Rebuilt> {
  const { collected, rebuilt, wal } = found;
  const change = await recoverChange(engine, rebuilt, expected, wal);
  if (change !== undefined) {
    await putChanges(engine, [change]);
    return rebuildIndex(engine, collected);
  }
  const writes = new AppliedWrites(wal, collected.position);
  const { gaps } = rebuilt;
  const recovered = await recoverFromWal({ engine, collected, gaps, writes }, expected);
  if (recovered === undefined) return rebuilt;
  await putChanges(engine, recovered.puts);
  return { ...rebuilt, index: recovered.index, gaps: [] };
}

function standInOf({ pair, sub }: LostVersion): StoredPut {
  const keyValue = { ...pair, value: LOST_VALUE };
  return { kind: 'put', main: pair.modRevision, sub, isLast: true, keyValue };
}

function lostChangesOf({ gaps, sparseUntil }: Rebuilt, { holes }: Collected): LostChanges[] {
  const sparse = sparseUntil > 0 ? [changeBounds(1, sparseUntil + 1)] : [];
  const uncounted = sparse
    .flatMap((bounds) => overlapping(holes.all().ranges, bounds))
    .map(({ start, end }) => ({
      firstRevision: revisionAt(start),
      lastRevision: Math.min(sparseUntil, revisionAt(end as Uint8Array)),
      countMin: 0,
    }));
  const counted = gaps.map(({ firstRevision, lastRevision, countMin }) => {
    return { firstRevision, lastRevision, countMin };
  });
  return [...uncounted, ...counted];
}

/** The end of a block may be a shortened key. */
function revisionAt(bound: Uint8Array): number {
  return Number(Buffer.concat([bound, Buffer.alloc(8)]).readBigUInt64BE(1));
}

/** For leases, members and alarms that do not match their sum. */
function doubtTables(doubts: Doubts, { holes, isApplied }: Collected): void {
  const isUnexplained = holes.isUnlocated || !holes.hasAny(lease, member, removedMember, alarm);
  doubts.leases = holes.hasAny(lease) || (isApplied && isUnexplained);
  doubts.commands = !isApplied || holes.hasAny(alarm) || isUnexplained;
}

/** For keys, users and sessions that do not match the state hash. */
function doubtHashed(doubts: Doubts, { holes, isApplied }: Collected, lacksChanges: boolean): void {
  doubts.commands ||= holes.hasAny(session);
  doubts.users = holes.hasAny(user, role);
  doubts.authSwitch = holes.hides(AUTH_SWITCH_KEY);
  if (lacksChanges) doubts.keys.unlocated.add(ALL_KEYS);
  const isExplained = isApplied
    ? lacksChanges || holes.hasAny(auth, user, role, session)
    : holes.hides(META_KEYS.applied);
  if (isExplained && !holes.isUnlocated) return;
  doubts.keys.unlocated.add(ALL_KEYS);
  doubts.loseTrack();
}
