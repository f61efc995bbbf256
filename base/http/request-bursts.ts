/**
 * Divides a burst of HTTP/2 requests. A request can be as short as 13 bytes, so one chunk of a
 * socket can begin hundreds, and Node.js would hand all of them over in one turn of the event loop.
 */
import { FRAME_HEAD_BYTES, HEADERS_FRAME, PREFACE_BYTES } from './frames';

/** The head of a frame begins with the length of its payload, which its type follows. */
const LENGTH_BYTES = 3;

/** Follows the frames of one client, and holds none of its bytes. */
export class RequestBursts {
  readonly #requestsMax: number;
  #requests = 0;
  /** Bytes still to come before the next frame starts. */
  #skip = PREFACE_BYTES;
  /** What has been read of the current frame's length. */
  #lengthBytes = 0;
  #length = 0;

  constructor(requestsMax: number) {
    this.#requestsMax = requestsMax;
  }

  /** A new turn of the event loop has begun, so the earlier requests no longer count. */
  beginTurn(): void {
    this.#requests = 0;
  }

  /**
   * Returns the offset at which to pause, or undefined if the whole chunk may pass. The next call
   * must continue from there.
   */
  pauseIn(chunk: Buffer): number | undefined {
    let at = this.#skip;
    while (at < chunk.length) {
      const byte = chunk.readUInt8(at++);
      if (this.#lengthBytes < LENGTH_BYTES) {
        this.#length = this.#length * 256 + byte;
        this.#lengthBytes++;
        continue;
      }
      const restOfFrame = FRAME_HEAD_BYTES - LENGTH_BYTES - 1 + this.#length;
      this.#lengthBytes = 0;
      this.#length = 0;
      if (byte === HEADERS_FRAME && ++this.#requests % this.#requestsMax === 0) {
        this.#skip = restOfFrame;
        return at;
      }
      at += restOfFrame;
    }
    this.#skip = at - chunk.length;
    return undefined;
  }
}
