/**
 * Responses that wait for room on a link. They count against the connection's share of the member's
 * memory, as does the link's own backlog. Without room, a response is dropped, and its client
 * repeats the request once it has read the earlier ones.
 */
import type { Link } from '../../../base/ports/network';
import { pairBytes, txnAnswerBytes } from '../../answer-size';
import { SMALL_BYTES, type MemoryShare } from '../../client-memory';
import { storeError, type StoreError } from '../../errors';
import { STORE_LIMITS } from '../../limits';
import { BACKLOG_BYTES_MAX, WIRE_LIMITS } from '../flow-control';
import type { ServerBody } from '../messages';

/** A response of this size passes the held ones. */
const PASSING_BYTES_MAX = 64 * 1024;

/** A link reports no drain below this backlog, so it is not counted. */
const IDLE_LINK_BYTES = 64 * 1024;
/** Counting a result stops here, where no budget has room for it. */
const COUNTED_BYTES_MAX = 1024 * 1024 * 1024;

type Response = ServerBody | StoreError;

/** The leading parts of one list. */
export interface ListParts {
  /** Like {@link HeldResponses.add}, but throws in place of dropping, which ends the read. */
  add(part: ServerBody, write: () => void): void;
  /** The read is over. */
  readonly end: () => void;
}

/** The error in place of a result for which there was no room. */
export function resultDropped(): StoreError {
  const message = "Result dropped: unread responses have filled the member's buffers";
  return storeError('STORE_OVERLOADED', message, { details: { reason: 'resultDropped' } });
}

/** The queue of one connection. */
export class HeldResponses {
  readonly #link: Pick<Link, 'bufferedBytes'>;
  readonly #memory: MemoryShare;
  readonly #held: { readonly bytes: number; readonly write: () => void }[] = [];
  #countedLinkBytes = 0;

  constructor(link: Pick<Link, 'bufferedBytes'>, memory: MemoryShare) {
    this.#link = link;
    this.#memory = memory;
  }

  /** Whether the link has a backlog, and the connection no room for more. */
  get isFull(): boolean {
    const hasBacklog = this.#held.length > 0 || this.#link.bufferedBytes > IDLE_LINK_BYTES;
    return hasBacklog && this.#memory.isFull;
  }

  /** Call it when the link's backlog may have changed. */
  countLink(): void {
    const change = Math.max(0, this.#link.bufferedBytes - IDLE_LINK_BYTES) - this.#countedLinkBytes;
    if (change === 0) return;
    this.#countedLinkBytes += change;
    this.#memory.queue(change);
  }

  /**
   * Calls `write` once the link has room, and all earlier responses are written: with the response,
   * or with {@link resultDropped}. One that completes a list in parts is never dropped.
   * A small result does not wait for the earlier ones.
   */
  add(response: Response, write: (response: Response) => void): void {
    const followsParts = 'offset' in response && response.offset > 0;
    const isDropped = !followsParts && this.isFull && bytesOf(response) > SMALL_BYTES;
    if (isDropped) this.#enqueue(resultDropped(), write);
    else if (this.#mustWait && !followsParts && this.#mayPass(response)) write(response);
    else this.#enqueue(response, write);
  }

  /**
   * A list whose part has to wait sets aside room for all its parts. Otherwise concurrent lists
   * would fill the share together, and none would complete.
   */
  listParts(): ListParts {
    let reservedBytes: number | undefined;
    return {
      add: (part, write) => {
        if (reservedBytes === undefined && this.isFull) throw resultDropped();
        if (reservedBytes === undefined && this.#mustWait) {
          reservedBytes = STORE_LIMITS.listBytesMax;
          this.#memory.hold(reservedBytes);
        }
        if (reservedBytes !== undefined) {
          const usedBytes = Math.min(reservedBytes, bytesOf(part));
          reservedBytes -= usedBytes;
          this.#memory.hold(-usedBytes);
        }
        this.#enqueue(part, write);
      },
      end: () => this.#memory.hold(-(reservedBytes ?? 0)),
    };
  }

  /** One response goes in any case, or watches that keep the link full would starve the others. */
  onDrain(): void {
    do this.#writeNext();
    while (this.#held.length > 0 && this.#link.bufferedBytes <= BACKLOG_BYTES_MAX.responses);
  }

  /** Ends all requests, once the connection is gone. */
  close(): void {
    while (this.#held.length > 0) this.#writeNext();
  }

  get #mustWait(): boolean {
    return this.#held.length > 0 || this.#link.bufferedBytes > BACKLOG_BYTES_MAX.responses;
  }

  /** An error may end a list whose parts are held. */
  #mayPass(response: Response): boolean {
    const hasRoom = this.#link.bufferedBytes <= WIRE_LIMITS.linkBufferedBytesMax;
    return hasRoom && !(response instanceof Error) && bytesOf(response) <= PASSING_BYTES_MAX;
  }

  #writeNext(): void {
    const next = this.#held.shift();
    if (next === undefined) return;
    this.#memory.queue(-next.bytes);
    next.write();
  }

  #enqueue(response: Response, write: (response: Response) => void): void {
    if (!this.#mustWait) {
      write(response);
      return;
    }
    const bytes = bytesOf(response);
    this.#held.push({ bytes, write: () => write(response) });
    this.#memory.queue(bytes);
  }
}

function bytesOf(body: Response): number {
  if (body instanceof Error) return 0;
  if ('keyValue' in body) return pairBytes(body.keyValue);
  if ('keyValues' in body) return body.keyValues.reduce((sum, pair) => sum + pairBytes(pair), 0);
  if (body.kind === 'txn') return txnAnswerBytes(body.result, COUNTED_BYTES_MAX);
  if (body.kind === 'sizes')
    return body.versions.reduce((sum, { key }) => sum + key.length + 64, 0);
  if (body.kind === 'reach') return 16 * body.periods.length;
  if (body.kind === 'retainedEvents') {
    return body.events.reduce(
      (sum, it) => sum + pairBytes(it.keyValue) + pairBytes(it.previous),
      0,
    );
  }
  if (body.kind === 'load') return 512 * (body.clients.length + body.prefixes.length);
  if (body.kind !== 'leaseTimeToLive') return 0;
  return body.lease.keys.reduce((sum, key) => sum + key.length, 0);
}
