/** Reads at a start what a member has retained, and trusts no more of it than is still there. */
import type { Clock } from '../../../base/ports/clock';
import type { AuthTable } from '../../auth';
import { chunksOf, type KvEngine } from '../../engine';
import { changeBounds, decodeChange, decodeGrants, decodeRetained } from '../../mvcc';
import { decodeNewGrants, decodeUntimed, FIRST_REVISION, META_KEYS } from '../../mvcc';
import type { AppliedRecord, HistoryStart, KeyIndex } from '../../mvcc';
import type { RetainedRecord, UntimedRecord } from '../../mvcc';
import { notAfter, withPeriod, type Period } from '../../timeline';
import { Grants } from './grant-revisions';

/** What a start has loaded of the state. */
interface OpenedState extends HistoryStart {
  readonly applied: AppliedRecord;
  readonly index: KeyIndex;
  readonly auth: AuthTable;
}

/** The time as a timeline stores it. */
export function wholeMs(clock: Clock | undefined): number {
  return Math.max(0, Math.floor(clock?.wallMs() ?? 0));
}

/** A member's records of its retained history. */
export interface OpenedRetained extends RetainedRecord {
  readonly grants: Grants;
  readonly auth: AuthTable;
  readonly untimed: UntimedRecord;
  /** See `Retainer.wholeRevision`. */
  readonly wholeRevision: number;
}

/** Reads the records, or replaces them by what is safe to assume. */
export async function openRetained(
  engine: KvEngine,
  opened: OpenedState & { readonly isFounding: boolean },
  clock: Clock | undefined,
): Promise<OpenedRetained> {
  const { auth, applied, isFounding } = opened;
  return {
    ...openRetention(engine, opened, clock),
    auth,
    grants: openGrants(engine, auth, applied.revision),
    untimed: openUntimed(engine, applied.revision, isFounding ? wholeMs(clock) : 0),
    wholeRevision: await wholeRevisionOf(engine, opened),
  };
}

/**
 * A restored state has no events up to its base revision. Its first may be those of etcd's compact
 * revision, whose deletes lack their previous values. 0 for a state that has had all events.
 */
async function wholeRevisionOf(engine: KvEngine, opened: OpenedState): Promise<number> {
  const { baseRevision, applied, index } = opened;
  if (baseRevision <= FIRST_REVISION) return 0;
  const first = baseRevision + 1;
  if (first !== applied.compactRevision) return first;
  for await (const chunk of chunksOf(engine.iterate(changeBounds(first, first + 1)))) {
    for (const { key, value } of chunk) {
      const { kind, sub } = decodeChange(engine.location, key, value);
      if (kind === 'delete' && index.history.endedBy(first, sub) === undefined) return first + 1;
    }
  }
  return first;
}

/** An older release changes users without the record, and then every grant may be new. */
function openGrants(engine: KvEngine, auth: AuthTable, revision: number): Grants {
  const value = engine.getSync(META_KEYS.grants);
  const stored = value && decodeGrants(engine.location, value);
  const grants = stored && new Grants(stored);
  const newValue = engine.getSync(META_KEYS.newGrants);
  const added = newValue && decodeNewGrants(engine.location, newValue);
  if (added && added.baseAuthRevision === grants?.authRevision) {
    grants.add(added.authRevision, added.revisions);
  }
  if (grants?.authRevision === auth.revision) return grants;
  return new Grants({ authRevision: auth.revision, otherRevision: revision, revisions: new Map() });
}

/** Without the record, only a founder's new state is known to be current. */
function openUntimed(engine: KvEngine, revision: number, currentMs: number): UntimedRecord {
  const value = engine.getSync(META_KEYS.untimed);
  if (value !== undefined) return decodeUntimed(engine.location, value);
  const retention = engine.getSync(META_KEYS.retention);
  const timed = retention && decodeRetained(engine.location, retention).timeline.at(-1);
  return { judgedRevision: timed?.revision ?? revision, currentMs, spans: [] };
}

/** A state without the record was received as a snapshot, and has no compacted history. */
function openRetention(
  engine: KvEngine,
  { applied: { revision }, compactDone, index }: OpenedState,
  clock: Clock | undefined,
): RetainedRecord {
  const nowMs = wholeMs(clock);
  const value = engine.getSync(META_KEYS.retention);
  if (value === undefined) {
    return { releasedRevision: revision, timeline: [{ revision, timeMs: nowMs, bytes: 0 }] };
  }
  const stored = decodeRetained(engine.location, value);
  // A run without retention removes history that the record still offers.
  const releasedRevision = Math.max(stored.releasedRevision, compactDone - 1);
  const noted = (stored.timeline.at(-1) as Period).revision;
  if (noted >= revision) return { releasedRevision, timeline: notAfter(stored.timeline, nowMs) };
  const period = { revision, timeMs: nowMs, bytes: index.history.bytesFrom(noted + 1) };
  return { releasedRevision, timeline: withPeriod(stored.timeline, period) };
}
