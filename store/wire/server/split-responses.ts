/**
 * Sends large results part by part. A part is encoded only when the link is nearly empty, so a
 * result is in memory once, and other responses, events and pongs pass between its parts.
 */
import type { Link } from '../../../base/ports/network';
import type { MemoryShare } from '../../client-memory';
import type { StoreError } from '../../errors';
import { BACKLOG_BYTES_MAX } from '../flow-control';
import type { ServerBody } from '../messages';
import type { ResultPart, SplitResult } from '../result-parts';
import { resultDropped } from './held-responses';

/** Where the messages for one request go. */
export interface SplitOutlet {
  writePart(part: ResultPart): void;
  /** Called once, after the last part. */
  finish(response: ServerBody | StoreError): void;
}

interface Entry {
  /** The unsent parts, last one first. */
  readonly parts: SplitResult['parts'][number][];
  readonly response: ServerBody | StoreError;
  readonly outlet: SplitOutlet;
}

/** The queue of one connection. */
export class SplitResponses {
  readonly #link: Pick<Link, 'bufferedBytes'>;
  readonly #entries: Entry[] = [];
  readonly #memory: MemoryShare;

  constructor(link: Pick<Link, 'bufferedBytes'>, memory: MemoryShare) {
    this.#memory = memory;
    this.#link = link;
  }

  /**
   * A result for which there is no room is dropped. Its client hears of that once the earlier
   * results have left, and repeats the request. A write then gets its first result again (S54).
   * The first result may exceed the budget, or one that never fits would be repeated for ever.
   */
  add({ parts, response }: SplitResult, outlet: SplitOutlet): void {
    const bytes = parts.reduce((sum, each) => sum + each.bytes, 0);
    if (this.#memory.makeRoom(bytes) || (this.#entries.length === 0 && !this.#memory.isFull)) {
      this.#entries.push({ parts: parts.toReversed(), response, outlet });
      this.#memory.queue(bytes);
    } else this.#entries.push({ parts: [], response: resultDropped(), outlet });
    this.#fill();
  }

  /** One part goes in any case, or watches that keep the link full would starve the results. */
  onDrain(): void {
    this.#writeNext();
    this.#fill();
  }

  /** Ends all requests without their parts, once the connection is gone. */
  close(): void {
    for (const { response, outlet } of this.#entries.splice(0)) outlet.finish(response);
  }

  #fill(): void {
    while (this.#entries.length > 0 && this.#link.bufferedBytes <= BACKLOG_BYTES_MAX.responses) {
      this.#writeNext();
    }
  }

  #writeNext(): void {
    const [entry] = this.#entries;
    if (entry === undefined) return;
    const next = entry.parts.pop();
    if (next !== undefined) {
      this.#memory.queue(-next.bytes);
      entry.outlet.writePart(next.part);
    }
    if (entry.parts.length > 0) return;
    this.#entries.shift();
    entry.outlet.finish(entry.response);
  }
}
