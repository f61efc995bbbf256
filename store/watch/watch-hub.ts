/**
 * One scheduler for all watches of a replica (S30 to S39). Events come in with each applied batch;
 * synced watchers get them at once, the others are fed from the revision log: `nextCatchUp` says
 * what to read, `provide` takes what was read. The hub never waits: a watcher whose sink is full
 * keeps its position until `unblock`.
 *
 * The owner's loop: after `watch`, `unblock` and `provide`, while `nextCatchUp()` gives something,
 * read a slice of it, `provide` it, and let other work run in between (S39). Events published while
 * a slice is being read are not lost: the watchers are not synced yet, and read them later. A
 * revision that is too large for one slice is read through `nextPart` (S9).
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { KeyRange, Revision, WatchFilter } from '../kv';
import { Audience } from './audience';
import type { EventsBatch, PartRequest, RevisionEvents, RevisionPart, WatchSink } from './event';
import { checkWatch } from './watch-range';
import { WatcherState, type Watcher } from './watcher';

/** What the owner should read from the revision log and give to {@link WatchHub.provide}. */
export interface CatchUp {
  /** Read events from this revision on, as many as a slice of time allows. */
  readonly fromRevision: Revision;
  /** Whether watchers are in the middle of that revision, and need {@link WatchHub.nextPart}. */
  readonly isInParts: boolean;
}

/** The next part of a large revision, and how to hand it to the watchers that asked for it. */
export interface WantedPart extends PartRequest {
  provide(part: RevisionPart): void;
}

/** The parameters of a new watch. */
export interface WatchRequest {
  readonly range: KeyRange;
  /** 0 means the next revision. */
  readonly startRevision: Revision;
  readonly filter?: WatchFilter;
  readonly sink: WatchSink;
}

/** A state of the store as the hub sees it. */
export interface HubRevisions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
}

/** The next whole revisions to read from history. */
export interface WantedSlice extends Pick<PartRequest, 'needs'> {
  readonly provide: (throughRevision: Revision, changes: readonly RevisionEvents[]) => void;
}

/** The most watchers that one history slice serves. The others wait for a later one (S39). */
const WATCHERS_PER_SLICE = 512;

/**
 * Serving the furthest behind first lets watchers share reads. One slice in so many goes to the
 * least behind instead, or a long catch-up would stall a cache that has just reconnected (S39).
 */
const SLICES_PER_ROUND = 4;

/** Dispatches new events, and schedules history reads for lagging watchers. Never blocks. */
export class WatchHub {
  readonly #watchers = new Set<WatcherState>();
  readonly #synced = new Audience();
  readonly #catchingUp = new Set<WatcherState>();
  readonly #blocked = new Set<WatcherState>();
  /** Watchers with a progress request that is not yet delivered. */
  readonly #progressWanted = new Set<WatcherState>();
  #revision: Revision;
  #compactRevision: Revision;
  #lastId = 0;
  #slicesProvided = 0;

  constructor(revisions: HubRevisions) {
    this.#revision = revisions.revision;
    this.#compactRevision = revisions.compactRevision;
  }

  /** The revision up to which events were published. */
  get revision(): Revision {
    return this.#revision;
  }

  /** The number of open watches. */
  get size(): number {
    return this.#watchers.size;
  }

  /** The number of watches that are catching up or blocked. */
  get slow(): number {
    return this.#catchingUp.size + this.#blocked.size;
  }

  /** Starts a watch. One that starts below the compact revision ends with that notice (S37). */
  watch({ range, startRevision, filter = {}, sink }: WatchRequest): Watcher {
    assert(checkWatch(range, startRevision) === undefined, 'a watch is checked before it starts');
    const next = (this.#revision + 1) as Revision;
    const cursor = startRevision === 0 ? next : startRevision;
    const state = cursor >= next ? 'synced' : 'catchingUp';
    this.#lastId += 1;
    const id = this.#lastId;
    const watcher = new WatcherState({ id, range, filter, sink, cursor, state, hub: this });
    this.#watchers.add(watcher);
    if (state === 'synced') this.#synced.add(watcher);
    else this.#catchingUp.add(watcher);
    this.#endIfCompacted(watcher);
    return watcher;
  }

  /** Ends a watch without notifying its sink. */
  cancel(watcher: Watcher): void {
    if (this.#isMine(watcher)) this.#end(watcher);
  }

  /** New events, in order, and the revision they lead to: call it with every applied batch. */
  publish(changes: readonly RevisionEvents[], revision: Revision): void {
    assert(revision >= this.#revision, 'revisions never go back', {
      revision,
      hub: this.#revision,
    });
    for (const change of changes) {
      assert(change.revision > this.#revision, 'events are published once');
    }
    const groups = this.#synced.batches(changes);
    for (const watchers of groups.keys()) for (const watcher of watchers) watcher.settle();
    this.#revision = revision;
    for (const [watchers, batches] of groups) {
      for (const watcher of watchers) {
        if (!watcher.deliver(batches, revision)) this.#block(watcher);
      }
    }
    for (const watcher of this.#progressWanted) this.#offerProgress(watcher);
  }

  /** Whether {@link publish} needs the previous pair in this key's events. */
  wantsPrevious(key: Uint8Array): boolean {
    return this.#synced.wantsPrevious(key);
  }

  /** Makes the synced watchers whose range is affected read the next revisions from history. */
  fallBehind(isAffected: (range: KeyRange) => boolean, revision: Revision): void {
    for (const watcher of this.#watchers) {
      if (watcher.state !== 'synced' || !isAffected(watcher.range)) continue;
      watcher.settle();
      this.#unsyncIfBehind(watcher, revision);
    }
  }

  /** Advances the compact revision, and ends the watchers that are below it. */
  compact(compactRevision: Revision): void {
    assert(compactRevision >= this.#compactRevision, 'the compact revision never falls');
    this.#compactRevision = compactRevision;
    for (const watcher of [...this.#catchingUp, ...this.#blocked]) this.#endIfCompacted(watcher);
  }

  /** The next history read; undefined if all watchers are synced or blocked. */
  nextCatchUp(): CatchUp | undefined {
    const pick = (this.#slicesProvided + 1) % SLICES_PER_ROUND === 0 ? Math.max : Math.min;
    let fromRevision: Revision | undefined;
    for (const { cursor } of this.#catchingUp) {
      fromRevision = pick(fromRevision ?? cursor, cursor) as Revision;
    }
    if (fromRevision === undefined) return undefined;
    return { fromRevision, isInParts: this.#at(fromRevision).some(({ sub }) => sub > 0) };
  }

  /**
   * What the watchers that a read of up to `revisionsMax` revisions can serve need of it. A watcher
   * that joins during the read waits for the next, because this one may lack its events.
   */
  nextSlice(fromRevision: Revision, revisionsMax: number): WantedSlice {
    const served = this.#between(this.#catchingUp, fromRevision, fromRevision + revisionsMax);
    const audience = audienceOf(served);
    return {
      needs: (kind, key) => audience.needs(kind, key),
      provide: (through, changes) => this.provide(fromRevision, through, changes, served),
    };
  }

  /**
   * Takes the events of [fromRevision, throughRevision] that `served` need, by default all, and
   * delivers them to lagging watchers whose cursor is in that interval.
   */
  provide(
    fromRevision: Revision,
    throughRevision: Revision,
    changes: readonly RevisionEvents[],
    served: Iterable<WatcherState> = this.#catchingUp,
  ): void {
    assert(throughRevision <= this.#revision, 'old events were published before', {
      throughRevision,
      revision: this.#revision,
    });
    this.#slicesProvided += 1;
    const due = this.#between(served, fromRevision, throughRevision);
    const own = batchesOf(audienceOf(due), changes);
    for (const watcher of due) {
      if (!watcher.deliver(own.get(watcher) ?? [], throughRevision)) this.#block(watcher);
      else if (watcher.cursor > this.#revision) this.#becomeSynced(watcher);
    }
  }

  /**
   * What the watchers that are furthest ahead within a large revision need next. They finish before
   * others start, so only one group holds its events at a time.
   */
  nextPart(revision: Revision): WantedPart {
    const waiting = this.#at(revision);
    const fromSub = waiting.reduce((most, { sub }) => Math.max(most, sub), 0);
    const due = waiting.filter(({ sub }) => sub === fromSub).slice(0, WATCHERS_PER_SLICE);
    const audience = audienceOf(due);
    const provide = ({ events, nextSub }: RevisionPart): void => {
      this.#slicesProvided += 1;
      const own = batchesOf(audience, [{ revision, events }]);
      for (const watcher of due) {
        if (watcher.state !== 'catchingUp') continue;
        const verdict = watcher.deliverPart(own.get(watcher)?.[0]?.events ?? [], nextSub);
        // The consumer must list again, which is what a compaction notice makes it do.
        if (verdict === 'tooLarge') this.#endAsCompacted(watcher, (revision + 1) as Revision);
        else if (verdict === 'rejected') this.#block(watcher);
        else if (watcher.cursor > this.#revision) this.#becomeSynced(watcher);
      }
    };
    return { revision, fromSub, needs: (kind, key) => audience.needs(kind, key), provide };
  }

  /** Resumes a watcher whose sink has room again. */
  unblock(watcher: Watcher): void {
    if (!this.#isMine(watcher)) return;
    if (this.#blocked.delete(watcher)) {
      watcher.state = 'catchingUp';
      this.#catchingUp.add(watcher);
      this.#endIfCompacted(watcher);
      if (this.#catchingUp.has(watcher) && watcher.cursor > this.#revision) {
        this.#becomeSynced(watcher);
      }
    } else if (watcher.state === 'synced') this.#offerProgress(watcher);
  }

  /** Puts a progress batch behind all events up to now, as soon as the watcher is synced (S34). */
  requestProgress(watcher: Watcher): void {
    if (!this.#isMine(watcher)) return;
    this.#progressWanted.add(watcher);
    this.#offerProgress(watcher);
  }

  /** Sends progress to the watchers that received no event since the last call (S34). */
  progressToIdle(): void {
    for (const watcher of this.#watchers) if (watcher.takeIdle()) this.requestProgress(watcher);
  }

  /** Called after a snapshot is installed: each watcher catches up from its own cursor (S35). */
  restore(revisions: HubRevisions): void {
    for (const watcher of this.#watchers) watcher.settle();
    this.#revision = revisions.revision;
    for (const watcher of this.#watchers) this.#unsyncIfBehind(watcher, revisions.revision);
    this.compact(revisions.compactRevision);
  }

  /** The first of `watchers` that are catching up, and need a whole revision of this interval. */
  #between(watchers: Iterable<WatcherState>, from: number, through: number): WatcherState[] {
    return [...watchers]
      .filter(({ cursor, sub }) => sub === 0 && cursor >= from && cursor <= through)
      .filter((watcher) => this.#catchingUp.has(watcher))
      .sort((a, b) => a.cursor - b.cursor)
      .slice(0, WATCHERS_PER_SLICE);
  }

  /** The watchers that are catching up, and need `revision` next. */
  #at(revision: Revision): WatcherState[] {
    return [...this.#catchingUp].filter(({ cursor }) => cursor === revision);
  }

  #unsyncIfBehind(watcher: WatcherState, revision: Revision): void {
    if (watcher.state !== 'synced' || !watcher.isBehind(revision)) return;
    this.#synced.delete(watcher);
    watcher.state = 'catchingUp';
    this.#catchingUp.add(watcher);
  }

  #becomeSynced(watcher: WatcherState): void {
    this.#catchingUp.delete(watcher);
    if (watcher.wasBlocked) mark('watcher unsynced and synced again');
    watcher.wasBlocked = false;
    watcher.state = 'synced';
    this.#synced.add(watcher);
    this.#offerProgress(watcher);
  }

  #offerProgress(watcher: WatcherState): void {
    // A rejected progress batch is offered again later: the watcher itself has missed nothing, so
    // it stays synced.
    if (!this.#progressWanted.has(watcher) || !watcher.mayTellProgress(this.#revision)) return;
    const isTaken = watcher.sink.push({ kind: 'progress', revision: this.#revision });
    if (isTaken) this.#progressWanted.delete(watcher);
    else mark('progress refused');
  }

  #block(watcher: WatcherState): void {
    this.#synced.delete(watcher);
    this.#catchingUp.delete(watcher);
    this.#blocked.add(watcher);
    watcher.wasBlocked = true;
    watcher.state = 'blocked';
  }

  /** The notice waits for room in the queue like any batch (S33). */
  #endIfCompacted(watcher: WatcherState): void {
    if (watcher.cursor >= this.#compactRevision) return;
    assert(watcher.state !== 'synced', 'a synced watcher is above the compact revision', {
      cursor: watcher.cursor,
      compactRevision: this.#compactRevision,
    });
    this.#endAsCompacted(watcher, this.#compactRevision);
  }

  #endAsCompacted(watcher: WatcherState, compactRevision: Revision): void {
    if (watcher.sink.pushCompacted(compactRevision)) this.#end(watcher);
    else {
      mark('compacted notice delayed');
      this.#block(watcher);
    }
  }

  #end(watcher: WatcherState): void {
    this.#watchers.delete(watcher);
    this.#synced.delete(watcher);
    this.#catchingUp.delete(watcher);
    this.#blocked.delete(watcher);
    this.#progressWanted.delete(watcher);
    watcher.state = 'ended';
  }

  #isMine(watcher: Watcher): watcher is WatcherState {
    return watcher instanceof WatcherState && this.#watchers.has(watcher);
  }
}

function audienceOf(watchers: readonly WatcherState[]): Audience {
  const audience = new Audience();
  for (const watcher of watchers) audience.add(watcher);
  return audience;
}

function batchesOf(
  audience: Audience,
  changes: readonly RevisionEvents[],
): ReadonlyMap<WatcherState, readonly EventsBatch[]> {
  const own = new Map<WatcherState, readonly EventsBatch[]>();
  for (const [watchers, batches] of audience.batches(changes)) {
    for (const watcher of watchers) own.set(watcher, batches);
  }
  return own;
}
