/** Bounds the memory that the unread responses of one HTTP/2 connection hold (K20). */
import type { ApiResponse } from '../../machinery/api-handler';

const BYTES_MAX = 64 * 1024 * 1024;
/** Smaller responses are always sent: 1,000 streams hold about `BYTES_MAX` of them. */
const SMALL_BYTES_MAX = 64 * 1024;

/** The unread bytes of one connection. */
export class ResponseBudget {
  /** Written to streams, and not yet taken by the client. */
  #queuedBytes = 0;
  /** See `ApiResponse.heldBytes`. */
  #heldBytes = 0;

  addQueued(bytes: number): void {
    this.#queuedBytes += bytes;
  }

  addHeld(bytes: number): void {
    this.#heldBytes += bytes;
  }

  /** Held bytes do not count here, so that one large list does not block its whole connection. */
  admitsRequest(): boolean {
    return this.#queuedBytes <= BYTES_MAX;
  }

  /**
   * Requests that arrive together are all admitted before any has a response, so each response is
   * checked too. A write has twice the room, because its client cannot safely repeat it.
   */
  admitsResponse({ body, heldBytes = 0 }: ApiResponse, isRead: boolean): boolean {
    if ((body instanceof Uint8Array ? body.length : heldBytes) <= SMALL_BYTES_MAX) return true;
    if (isRead) return this.#queuedBytes + this.#heldBytes <= BYTES_MAX;
    return this.#queuedBytes <= 2 * BYTES_MAX;
  }
}
