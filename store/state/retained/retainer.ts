/**
 * Lets the removal of compacted history lag, so that `keelson undelete` can still read it (S71).
 * History is removed once it is both compacted and *released*. Each member releases on its own, and
 * stores that revision before it removes anything.
 *
 *   removed ─┤ retainedRevision ── retained ──┤ compactRevision ── readable by all ──┤ revision
 */
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../auth';
import type { EngineWriteOptions, KvEngine } from '../../engine';
import type { KeyRange, Revision } from '../../kv';
import { putRetained, putUntimed, RecordWriter } from '../../mvcc';
import type { AppliedRecord, KeyIndex, RecordSink, UntimedRecord } from '../../mvcc';
import type { Reach } from '../../retained';
import { appliedBy, type Timeline } from '../../timeline';
import type { StoreTuning } from '../../tuning';
import type { StagedBatch } from '../apply/stage-batch';
import type { ChoreQueue } from '../chore-queue';
import type { Flusher } from '../flusher';
import { eventsRevisionOf } from '../read/read-view';
import { readableSince, type Grants } from './grant-revisions';
import { HistoryTimes, type HistoryBounds } from './history-times';
import type { OpenedRetained } from './open-retained';
import { withSample } from './untimed';
import { WantedPasses } from './wanted-passes';

/** The parts of a state that it works on. */
export interface RetainerOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly index: KeyIndex;
  readonly flusher: Flusher;
  readonly tuning: StoreTuning;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
  /** Without it, the timeline is not stored. */
  readonly clock: Clock | undefined;
  /** Removes the stored index, which names deleted keys. */
  readonly dropIndex: () => Promise<void>;
  /** If false, compacted history counts as released, and only the times are kept. */
  readonly isOn: boolean;
}

/** Decides how far one state's history is retained, and stores that. */
export class Retainer {
  readonly passes = new WantedPasses();
  /** A restore has brought no earlier revision with all its events and previous values. */
  readonly wholeRevision: Revision;
  readonly #options: RetainerOptions;
  readonly #times: HistoryTimes;
  #releasedRevision: number;
  readonly #grants: Grants;
  /** The table that `#grants` describes. */
  #auth: AuthTable;
  /** A start may have assumed the grants' revisions, and the next start would assume later ones. */
  #hasUnsavedGrants: boolean;
  #untimed: UntimedRecord;
  /** A start may have assumed what is released, and the next start would assume more. */
  #isFirstBatch = true;

  constructor(options: RetainerOptions, stored: OpenedRetained) {
    this.#options = options;
    this.#releasedRevision = stored.releasedRevision;
    this.wholeRevision = stored.wholeRevision as Revision;
    this.#grants = stored.grants;
    this.#auth = stored.auth;
    this.#hasUnsavedGrants = stored.auth.revision > EMPTY_AUTH_TABLE.revision;
    this.#untimed = stored.untimed;
    this.#times = new HistoryTimes(options.clock, stored.timeline, options.index);
  }

  /** The oldest revision at which the keys can be read. */
  get retainedRevision(): Revision {
    const { compactRevision } = this.#options.applied();
    if (!this.#options.isOn) return compactRevision;
    return Math.min(this.#releasedRevision, compactRevision) as Revision;
  }

  /** The changes below this revision may be removed, with the versions that they superseded. */
  get removableBelow(): Revision {
    const { compactRevision } = this.#options.applied();
    return eventsRevisionOf({ compactRevision, retainedRevision: this.retainedRevision });
  }

  /** The oldest revision at which a user who is not root may read compacted keys of a range. */
  readableSince(user: string, range: KeyRange): number {
    return readableSince(this.#grants, this.#auth, user, range);
  }

  /** Adds to a batch of entries the records that must change with it. */
  addTo({ records, staged }: StagedBatch): void {
    if (this.#isFirstBatch && this.#isStored) {
      this.#put(records, Math.max(this.#releasedRevision, this.retainedRevision));
    }
    this.#isFirstBatch = false;
    if (staged.authSteps.length === 0) return;
    for (const step of staged.authSteps) this.#grants.step(step);
    this.#auth = staged.auth;
    if (this.#isStored) this.#grants.put(records);
  }

  /** The timeline, after ending its last period at the current revision. */
  timeline(): Timeline {
    this.#sample(false);
    return this.#times.endPeriod(this.#bounds);
  }

  /** Called when the member is known to have all of the cluster's writes. */
  noteCurrent(): void {
    this.#sample(true);
  }

  reach(): Reach {
    const { retainedRevision } = this;
    const eventsRevision = Math.max(this.removableBelow, this.wholeRevision) as Revision;
    const periods = this.timeline();
    const { nowMs } = this.#times;
    return { retainedRevision, eventsRevision, periods, nowMs, untimed: this.#untimed.spans };
  }

  /** The time since which every change can be read; 0 if no change was ever removed. */
  reachMs(): number {
    if (this.removableBelow <= 2) return 0;
    return appliedBy(this.timeline(), this.removableBelow - 1) ?? this.#times.nowMs;
  }

  /** Allows the removal of the changes up to `revision`, and stores the timeline if that is due. */
  async release(revision: number): Promise<void> {
    const { saveEveryMs } = this.#options.tuning.retained;
    const isDue = this.#times.hasUnsaved && this.#times.sinceSavedMs >= saveEveryMs;
    // What is not compacted yet can be released with the next timeline.
    const isUrgent = revision > this.retainedRevision && this.#retainsAny;
    if (isUrgent) mark('retained history released');
    if (isDue || isUrgent) await this.#saveInTurn(revision);
  }

  /** Releases all compacted history for good, and has the files rewritten without it. */
  async erase(): Promise<void> {
    const { compactRevision: revision } = this.#options.applied();
    if (this.#options.isOn) await this.#saveInTurn(revision, { sync: true });
    this.passes.erase(revision);
    await this.#options.dropIndex();
  }

  /** Stores the newest times before a stop. The caller holds the state's queue. */
  async saveLast(): Promise<void> {
    if (this.#options.clock === undefined) return;
    this.timeline();
    if (this.#times.hasUnsaved) await this.#save(0);
  }

  async #saveInTurn(revision: number, options?: EngineWriteOptions): Promise<void> {
    const { serial, flusher, isClosed } = this.#options;
    await flusher.room();
    await serial.run(async () => {
      if (isClosed()) return;
      await this.#save(revision, options);
    });
  }

  async #save(revision: number, options?: EngineWriteOptions): Promise<void> {
    const { engine } = this.#options;
    const releasedRevision = Math.max(revision, this.#releasedRevision, this.retainedRevision);
    const batch = engine.batch();
    this.#put(batch, releasedRevision);
    if (this.#hasUnsavedGrants) this.#grants.put(batch);
    this.#hasUnsavedGrants = false;
    this.#times.saved();
    await batch.write(options);
    this.#releasedRevision = releasedRevision;
  }

  #put(sink: RecordSink, releasedRevision: number): void {
    const writer = new RecordWriter();
    const timeline = this.#times.periods;
    putRetained(writer, sink, { releasedRevision, timeline });
    putUntimed(writer, sink, this.#untimed);
  }

  #sample(isCurrent: boolean): void {
    const { nowMs } = this.#times;
    this.#untimed = withSample(this.#untimed, { ...this.#bounds, nowMs, isCurrent });
  }

  get #bounds(): HistoryBounds {
    const { revision, compactRevision } = this.#options.applied();
    return { retainedRevision: this.retainedRevision, compactRevision, revision };
  }

  get #isStored(): boolean {
    return this.#options.isOn || this.#options.clock !== undefined;
  }

  get #retainsAny(): boolean {
    return this.retainedRevision < this.#options.applied().compactRevision;
  }
}
