/**
 * Classifies the requests since the last reset, and passes each to the detectors that it concerns.
 * A write is a change, which explains some repetition by any client, or it is idle: it changed
 * nothing or only timestamps, or undid its own client's last change of the status.
 */
import { WELL_KNOWN } from '../../auth';
import type { RequestContext } from '../../http';
import { textAt } from '../../machinery/fields';
import type { ObservedWrite, StoredObject } from '../../storage';
import { failureOf } from '../observation/failure';
import { changedFields } from './changed-fields';
import { ConflictStorms } from './conflict-storms';
import { onAllowed, onDenied } from './denials';
import { describeChange, digested, type DigestedChange } from './field-values';
import { Fights } from './fights';
import { FindingList } from './finding-list';
import { HotLoops, type IdleWrite } from './hot-loops';
import { RecentCount } from './recent-count';
import { RelistStorms } from './relist-storms';
import { Reverts } from './reverts';
import { clientKey, isBusyByDesign, sightingOf, type Sighting } from './sighting';
import { StuckFinalizers } from './stuck-finalizers';

/** A write that changes more fields is a change, whatever their values are. */
const FIELDS_COMPARED_MAX = 64;

/** It follows `metadata.generation`, which even a timestamp may raise. */
const OBSERVED_GENERATION = /^status\b.*\.observedGeneration$/;

const FINALIZERS = Buffer.from('"finalizers":');

/** All detectors, and what they have found. */
export class Detectors {
  readonly findings = new FindingList();
  readonly finalizers = new StuckFinalizers();
  readonly #changes = new RecentCount();
  readonly #reverts = new Reverts();
  readonly #hotLoops = new HotLoops(this.findings, this.#changes);
  readonly #fights = new Fights(this.findings);
  readonly #conflicts = new ConflictStorms(this.findings);
  readonly #relists = new RelistStorms(this.findings, this.#changes);
  #hasClients = false;

  /** `isOwn` marks a write of keelson's own controllers, which can only be one side of a fight. */
  onWrite(context: RequestContext, write: ObservedWrite, timeMs: number, isOwn: boolean): void {
    if (isBusyByDesign(context)) return;
    this.#hasClients ||= !isOwn;
    const sighting = sightingOf(context, timeMs, write);
    const { previous, current } = write;
    if (!isOwn) this.#conflicts.onSuccess(sighting);
    if (current === undefined) this.#reverts.forget(sighting);
    const isCompared = previous && current && (!isOwn || this.#reverts.knows(sighting));
    const effect = isCompared ? this.#compare(sighting, previous, current) : 'change';
    if (typeof effect === 'object' && !isOwn) this.#hotLoops.onIdleWrite(sighting, effect);
    if (effect !== 'change' || previous === current) return;
    // What the server does at its start explains nothing.
    if (this.#hasClients) this.#changes.add(timeMs);
    if ([previous, current].some(mayHaveFinalizers)) this.finalizers.onChange(sighting, write);
  }

  /** Takes each response to a client. */
  onResponse(context: RequestContext, status: number, timeMs: number): void {
    const { info, record, request, user } = context;
    this.#hasClients = true;
    // A client retries after an injected failure, and repeats its other requests too.
    if (record.isFailureInjected) {
      this.#changes.add(timeMs);
      return;
    }
    const sighting = (): Sighting => sightingOf(context, timeMs);
    const failure = failureOf(context, status);
    if (failure?.failure === 'rbac') {
      const isAnonymous = user.name === WELL_KNOWN.anonymousUser;
      if (!isAnonymous) onDenied(this.findings, sighting(), failure.message);
      return;
    }
    const isAllowed = record.annotations['authorization.k8s.io/decision'] === 'allow';
    if (isAllowed && this.findings.has('rbac-denied')) onAllowed(this.findings, sighting());
    if (isBusyByDesign(context)) return;
    if (info.verb === 'list') this.#relists.onList(sighting(), request.query);
    if (status !== 409 || record.error === undefined || request.query.has('dryRun')) return;
    if (record.error.reason === 'AlreadyExists') {
      this.#hotLoops.onIdleWrite(sighting(), {
        effect: 'nothing',
        field: '',
        text: 'it already exists',
      });
    } else {
      const sentVersion = textAt(record.requestObject, 'metadata', 'resourceVersion');
      this.#conflicts.onConflict(sighting(), record.error, sentVersion);
    }
  }

  onWatchOpened(context: RequestContext, timeMs: number): void {
    if (isBusyByDesign(context)) return;
    this.#relists.onWatchOpened(sightingOf(context, timeMs), context.request.query);
  }

  onWatchEnded(context: RequestContext, timeMs: number): void {
    const { record, request } = context;
    if (isBusyByDesign(context) || record.faults !== undefined) return;
    const how = record.error === undefined ? 'was closed' : `failed: ${record.error.message}`;
    this.#relists.onWatchEnded(sightingOf(context, timeMs), request.query, how);
  }

  #compare(
    sighting: Sighting,
    previous: StoredObject,
    current: StoredObject,
  ): IdleWrite | 'change' | 'acknowledgement' {
    const all = previous === current ? [] : changedFields(previous.object, current.object);
    if (all.length === 0) return { effect: 'nothing', field: '', text: 'no change' };
    const changes = all
      .filter(({ path }) => !OBSERVED_GENERATION.test(path))
      .slice(0, FIELDS_COMPARED_MAX)
      .map((change) => digested(change, sighting.timeMs));
    const [first] = changes;
    if (first === undefined) return 'acknowledgement';
    const real = changes.filter(({ beforeDigest, afterDigest }) => beforeDigest !== afterDigest);
    const isComplete = all.length <= FIELDS_COMPARED_MAX;
    if (real.length === 0 && isComplete) return idleWrite('timestamp', sighting, first);
    const flips = this.#findFlips(sighting, real);
    if (flips[0] && flips.length === real.length) return idleWrite('flip', sighting, flips[0]);
    const stamp = changes.find(({ hasTimestamp }) => hasTimestamp);
    if (stamp !== undefined) this.#hotLoops.onTimestampSet(sighting, stamp.path);
    return 'change';
  }

  /**
   * Reports reverts of another client, and returns those of the client's own status changes. Tests
   * switch other fields back and forth on purpose.
   */
  #findFlips(sighting: Sighting, changes: readonly DigestedChange[]): readonly DigestedChange[] {
    const flips: DigestedChange[] = [];
    for (const revert of this.#reverts.record(sighting, changes)) {
      const { change, other, isMutual } = revert;
      if (clientKey(other) !== clientKey(sighting.client)) {
        if (isMutual) this.#fights.onRevert(sighting, revert, textOf(sighting, change));
      } else if (/^status\b/.test(change.path)) {
        flips.push(change);
      }
    }
    return flips;
  }
}

function idleWrite(
  effect: IdleWrite['effect'],
  sighting: Sighting,
  change: DigestedChange,
): IdleWrite {
  return { effect, field: change.path, text: textOf(sighting, change) };
}

function textOf({ target }: Sighting, change: DigestedChange): string {
  return describeChange(change, target.resource === 'secrets');
}

/** Searches the bytes, which spares most writes a parse. */
function mayHaveFinalizers(stored: StoredObject | undefined): boolean {
  if (stored === undefined) return false;
  const { buffer, byteOffset, length } = stored.json;
  return Buffer.from(buffer, byteOffset, length).includes(FINALIZERS);
}
