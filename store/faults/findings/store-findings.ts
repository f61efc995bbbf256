/** Tells every detector what the store's clients do. */
import { assertNever } from '../../../base/assert';
import { LRUCache } from '../../../base/bundled/lru-cache';
import { RecentTable } from '../../../base/findings/recent-table';
import { escapeControls } from '../../../base/encoding/escape-controls';
import { steadyTime } from '../../../base/findings/steady-time';
import { clipped } from '../../../base/findings/wording';
import type { Clock } from '../../../base/ports/clock';
import type { HeldLock, StoreFinding } from '../contract';
import type { SeenFailure, Sighting } from '../sighting';
import { ChangeLog } from './change-log';
import { Commits, sizeOf } from './commits';
import { CompactedWatches } from './compacted-watches';
import type { Detector, SeenRequest, SeenWatch } from './detector';
import { HastyRetries } from './hasty-retries';
import { toSpan } from './keys';
import { LocklessWrites } from './lockless-writes';
import { Locks } from './locks';
import { RepeatedWrites } from './repeated-writes';
import { stepsOf } from '../steps';
import { WatchGaps } from './watch-gaps';

const PENDING = { maxSize: 64 * 2 ** 20 } as const;
const WATCHES_MAX = 10_000;

type Of<Kind> = Extract<Sighting, { readonly kind: Kind }>;

/** The findings and the locks of one store. It runs no timer, and all its tables are bounded. */
export class StoreFindings {
  readonly #nowMs: () => number;
  readonly #locks = new Locks();
  readonly #detectors: readonly Detector[];
  readonly #pending = new LRUCache<number, SeenRequest>(PENDING);
  readonly #watches = new RecentTable<number, SeenWatch>(WATCHES_MAX);
  #revision = 0;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.#nowMs = steadyTime(clock);
    const changes = new ChangeLog();
    this.#detectors = [
      this.#locks,
      changes,
      new LocklessWrites(this.#locks),
      new WatchGaps(changes),
      new CompactedWatches(),
      new RepeatedWrites(),
      new HastyRetries(),
      // Last, so that the others know of a commit's change and response.
      new Commits((commit) => this.#detectors.forEach((each) => each.onCommit?.(commit))),
    ];
  }

  see(sighting: Sighting): void {
    const timeMs = this.#nowMs();
    switch (sighting.kind) {
      case 'request':
        this.#onRequest(sighting, timeMs);
        return;
      case 'response':
        this.#onResponse(sighting, timeMs);
        return;
      case 'watch-sent': {
        const watch = this.#watches.get(sighting.id);
        if (watch !== undefined) watch.sent = Math.max(watch.sent, sighting.revision);
        return;
      }
      case 'watch-end':
        this.#endWatch(sighting.id, sighting.failure, timeMs);
        return;
      case 'change':
        this.#revision = sighting.revision;
        this.#detectors.forEach((each) => each.onChange?.({ ...sighting, timeMs }));
        return;
      case 'changes-lost':
        this.#revision = sighting.revision;
        this.#detectors.forEach((each) => each.onChangesLost?.());
        return;
      default:
        assertNever(sighting);
    }
  }

  /** A later call may lack a finding, if the clients have shown since that it was none. */
  findings(): StoreFinding[] {
    return this.#detectors
      .flatMap((each) => each.findings?.() ?? [])
      .map((finding) => ({
        ...finding,
        message: escapeControls(finding.message),
        timeMs: Math.floor(finding.timeMs),
        evidence: finding.evidence.map(escapeControls),
      }));
  }

  /** The present holders. */
  locks(): HeldLock[] {
    return this.#locks.holders();
  }

  #onRequest({ id, client: name, operation, call, writeId }: Of<'request'>, timeMs: number): void {
    const client = clipped(name);
    const steps = call.kind === 'keys' ? stepsOf(call.txn) : [];
    const revision = this.#revision;
    const request = { id, client, operation, call, writeId, steps, timeMs, revision };
    this.#pending.set(id, request, { size: sizeOf(request) });
    if (call.kind === 'watch') {
      const { range, startRevision } = call;
      const watch = { id, client, span: toSpan(range), startRevision, requestMs: timeMs };
      this.#watches.set(id, { ...watch, after: undefined, sent: startRevision - 1 });
    }
    for (const each of this.#detectors) each.onRequest?.(request);
  }

  #onResponse({ id, result, failure, wasHeld = false }: Of<'response'>, timeMs: number): void {
    const request = this.#pending.get(id);
    if (request === undefined) return;
    this.#pending.delete(id);
    const { call } = request;
    const hasRun = call.kind === 'keys' && result?.kind === 'keys';
    const steps = hasRun ? stepsOf(call.txn, result.result) : request.steps;
    const response = { request, result, failure, wasHeld, steps, timeMs };
    for (const each of this.#detectors) each.onResponse?.(response);
    const watch = this.#watches.get(id);
    if (watch !== undefined && result?.kind === 'watch' && failure === undefined) {
      watch.after = watch.startRevision === 0 ? result.revision : watch.startRevision - 1;
      watch.sent = Math.max(watch.sent, watch.after);
      for (const each of this.#detectors) each.onWatchOpened?.(watch, timeMs);
    } else this.#endWatch(id, failure, timeMs);
  }

  #endWatch(id: number, failure: SeenFailure | undefined, timeMs: number): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#watches.delete(id);
    for (const each of this.#detectors) each.onWatchEnded?.(watch, failure, timeMs);
  }
}
