/** A stream of HTTP/2 as Node's streams are: for what is not a call of gRPC, and rare. */
import { Duplex } from 'node:stream';
import type { Http2Stream, StreamReader } from './stream';

/** What waits for a client before its writer has to. */
const QUEUED_BYTES_MAX = 64 * 1024;

/** The request's body, and the answer's. */
export class StreamDuplex extends Duplex implements StreamReader {
  readonly #stream: Http2Stream;
  #written: (() => void) | undefined;

  constructor(stream: Http2Stream) {
    super({ allowHalfOpen: true });
    this.#stream = stream;
  }

  onData(piece: Uint8Array): void {
    if (this.push(new Uint8Array(piece))) this.#stream.grant();
  }

  onEnd(): void {
    this.push(null);
  }

  onDrain(): void {
    const written = this.#written;
    this.#written = undefined;
    written?.();
  }

  onClose(): void {
    this.onDrain();
    this.destroy();
  }

  override _read(): void {
    this.#stream.grant();
  }

  override _write(piece: Uint8Array, _encoding: string, done: () => void): void {
    this.#stream.write(piece);
    if (this.#stream.queuedBytes > QUEUED_BYTES_MAX) this.#written = done;
    else done();
  }

  override _final(done: () => void): void {
    this.#stream.end();
    // Whoever has finished is destroyed, and what waits for the client with it.
    if (this.#stream.isClosed) done();
    else this.#written = done;
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#stream.reset('cancel');
    done(error);
  }
}
