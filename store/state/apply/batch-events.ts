/**
 * The events of a batch. A write does not read the version that it replaces, so that is read here,
 * for the keys that a watch wants it of. A revision for which that would take too much, or fails,
 * is left unlisted. Its watches then read it from the history (S9).
 */
import type { Steps } from '../../../base/async/steps';
import { mark } from '../../../base/mark';
import { isCorruption } from '../../errors';
import { unlisted, type StagedEvent, type StagedRevision, type Version } from '../../mvcc';
import type { BatchResult } from './batch-result';
import type { BatchTools } from './command-source';

/** Completes the events of one batch. */
export class BatchEvents {
  readonly #revisions: readonly StagedRevision[];
  readonly #tools: BatchTools;
  readonly #wantsPrevious: (key: Uint8Array) => boolean;
  readonly #unlisted = new Set<StagedRevision>();
  #bytesLeft: number;

  constructor(
    revisions: readonly StagedRevision[],
    tools: BatchTools,
    wantsPrevious: (key: Uint8Array) => boolean,
  ) {
    this.#revisions = revisions;
    this.#tools = tools;
    this.#wantsPrevious = wantsPrevious;
    this.#bytesLeft = tools.tuning.batchLimits.bytesMax;
    for (const each of revisions) if (each.deletedRanges.length > 0) this.#unlisted.add(each);
  }

  /** Reads until no watch wants more. The caller must publish the result in the same turn. */
  *complete(): Steps<Pick<BatchResult, 'changes' | 'unlisted'>> {
    // A watch may start while a read waits.
    for (let lacking = this.#lacking(); lacking.length > 0; lacking = this.#lacking()) {
      try {
        const pairs = yield* this.#tools.records.all(lacking.map((it) => it.replaced as Version));
        lacking.forEach(({ event }, at) => (event.previous = pairs[at]));
      } catch (error) {
        if (!isCorruption(error)) throw error;
        for (const each of this.#revisions) this.#unlisted.add(each);
      }
    }
    const listed = this.#revisions.filter((each) => !this.#unlisted.has(each));
    return {
      changes: listed.map(({ revision, events }) => ({
        revision,
        events: events.map(({ event }) => event),
      })),
      unlisted: this.#revisions.filter((each) => this.#unlisted.has(each)).map(unlisted),
    };
  }

  #lacking(): StagedEvent[] {
    const lacking: StagedEvent[] = [];
    for (const revision of this.#revisions) {
      if (this.#unlisted.has(revision)) continue;
      const before = lacking.length;
      let bytes = 0;
      for (const staged of revision.events) {
        const { replaced, event } = staged;
        if (replaced === undefined || event.previous !== undefined) continue;
        if (!this.#wantsPrevious(event.keyValue.key)) continue;
        lacking.push(staged);
        bytes += replaced.bytes;
      }
      if (bytes <= this.#bytesLeft) this.#bytesLeft -= bytes;
      else {
        mark('previous values left to the history');
        lacking.length = before;
        this.#unlisted.add(revision);
      }
    }
    return lacking;
  }
}
