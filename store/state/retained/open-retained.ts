/** Reads at a start what a member has retained, and trusts no more of it than is still there. */
import { EMPTY_BYTES, equalBytes, utf8 } from '../../../base/encoding/bytes';
import type { Clock } from '../../../base/ports/clock';
import type { AuthTable } from '../../auth';
import { chunksOf, type KvEngine } from '../../engine';
import {
  decodeGrants,
  decodeMetaCounter,
  decodeRetained,
  decodeRevisionLog,
  decodeUntimed,
  FIRST_REVISION,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  revisionBounds,
  revisionLogKey,
  type Bounds,
  type GrantsRecord,
  type RetainedRecord,
  type SweepQueue,
  type UntimedRecord,
} from '../../mvcc';
import { notAfter, withPeriod, type Period } from '../../timeline';
import type { SweepPosition } from '../sweep/sweep-slice';

/** The revision log and the history, which are neighbours. */
export const PAST_BOUNDS: Bounds = {
  start: namespaceBounds(NAMESPACE.revisionLog).start,
  end: namespaceBounds(NAMESPACE.history).end,
};

/** The time as a timeline stores it. */
export function wholeMs(clock: Clock | undefined): number {
  return Math.max(0, Math.floor(clock?.wallMs() ?? 0));
}

/** Names the position of the sweeps. Every slice changes it. */
export function sweepMarkOf({ sweeps, cursor, staleCrcs }: SweepQueue): Uint8Array {
  const stage = sweeps[0]?.main === staleCrcs?.main ? 'keys' : 'log';
  return staleCrcs === undefined
    ? EMPTY_BYTES
    : Buffer.concat([utf8(`${staleCrcs.main} ${staleCrcs.sub} ${stage} `), cursor.key]);
}

/** A member's records of its retained history. */
export interface OpenedRetained extends RetainedRecord {
  readonly grants: GrantsRecord;
  readonly auth: AuthTable;
  readonly untimed: UntimedRecord;
  /** See `Retainer.wholeRevision`. */
  readonly wholeRevision: number;
}

/** Reads the records, or replaces them by what is safe to assume. */
export async function openRetained(
  engine: KvEngine,
  opened: SweepPosition & { readonly auth: AuthTable; readonly isFounding: boolean },
  clock: Clock | undefined,
): Promise<OpenedRetained> {
  const { auth, applied, isFounding } = opened;
  return {
    ...(await openRetention(engine, opened, clock)),
    auth,
    grants: openGrants(engine, auth, applied.revision),
    untimed: openUntimed(engine, applied.revision, isFounding ? wholeMs(clock) : 0),
    wholeRevision: await wholeRevisionOf(engine, applied.compactRevision),
  };
}

/**
 * A restored state has no events up to its base revision. Its first may be those of etcd's compact
 * revision, whose deletes lack their previous values. 0 for a state that has had all events.
 */
async function wholeRevisionOf(engine: KvEngine, compactRevision: number): Promise<number> {
  const { location } = engine;
  const stored = engine.getSync(META_KEYS.baseRevision);
  const base = stored && decodeMetaCounter(location, META_KEYS.baseRevision, stored);
  if (base === undefined || base <= FIRST_REVISION) return 0;
  const first = base + 1;
  if (first !== compactRevision) return first;
  const bounds = revisionBounds(NAMESPACE.revisionLog, first, first + 1);
  for await (const chunk of chunksOf(engine.iterate(bounds))) {
    const changes = chunk.map(({ key, value }) => decodeRevisionLog(location, key, value));
    if (changes.some((it) => it.type === 'delete' && it.previousMain === 0)) return first + 1;
  }
  return first;
}

/** An older release changes users without the record, and then every grant may be new. */
function openGrants(engine: KvEngine, auth: AuthTable, revision: number): GrantsRecord {
  const value = engine.getSync(META_KEYS.grants);
  const stored = value && decodeGrants(engine.location, value);
  if (stored?.authRevision === auth.revision) return stored;
  return { authRevision: auth.revision, otherRevision: revision, revisions: new Map() };
}

/** Without the record, only a founder's new state is known to be current. */
function openUntimed(engine: KvEngine, revision: number, currentMs: number): UntimedRecord {
  const value = engine.getSync(META_KEYS.untimed);
  if (value !== undefined) return decodeUntimed(engine.location, value);
  const retention = engine.getSync(META_KEYS.retention);
  const timed = retention && decodeRetained(engine.location, retention).timeline.at(-1);
  return { judgedRevision: timed?.revision ?? revision, currentMs, spans: [] };
}

/**
 * A state without the record was written by an older release, or received as a snapshot. Below its
 * compact revision, records may be missing and deleted values may have been dropped.
 */
async function openRetention(
  engine: KvEngine,
  { applied: { revision, compactRevision }, sweeps }: SweepPosition,
  clock: Clock | undefined,
): Promise<RetainedRecord> {
  const nowMs = wholeMs(clock);
  const sweepMark = sweepMarkOf(sweeps);
  const value = engine.getSync(META_KEYS.retention);
  if (value === undefined) {
    const timeline = [{ revision, timeMs: nowMs, bytes: 0 }] as const;
    return { releasedRevision: revision, timeline, sweepMark };
  }
  const stored = decodeRetained(engine.location, value);
  // An older release may have run since. It removes in order, so this record would be gone.
  const oldest = Math.max(stored.releasedRevision, FIRST_REVISION) + 1;
  const hasOldest = engine.getSync(revisionLogKey(oldest, 0)) !== undefined;
  // A large delete has no records until its sweep writes them.
  const isOldestUnswept = sweeps.sweeps[0]?.main === oldest;
  // Its removal waits only for a sweep, which drops the values of a delete that is compacted.
  const isSweptByOther = !equalBytes(sweepMark, stored.sweepMark);
  const isWhole = !isSweptByOther && (hasOldest || isOldestUnswept);
  const releasedRevision = Math.max(stored.releasedRevision, isWhole ? 0 : compactRevision);
  const unnoted = revision - (stored.timeline.at(-1) as Period).revision;
  if (unnoted <= 0)
    return { releasedRevision, sweepMark, timeline: notAfter(stored.timeline, nowMs) };
  // The bytes of the last revisions were not stored, so they get their share of the files.
  const held = revision - Math.min(releasedRevision, compactRevision);
  const bytes = Math.ceil(
    (await engine.sizeBytes(PAST_BOUNDS)) * Math.min(1, unnoted / (held + 1)),
  );
  const timeline = withPeriod(stored.timeline, { revision, timeMs: nowMs, bytes });
  return { releasedRevision, sweepMark, timeline };
}
