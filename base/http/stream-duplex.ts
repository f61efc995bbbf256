/** Adapts an HTTP/2 stream to a Node `Duplex`, for the rare requests that are not gRPC calls. */
import { Duplex } from 'node:stream';
import type { Http2Stream, StreamReader } from './stream';

/** Bytes queued for the client before backpressure applies. */
const QUEUED_BYTES_MAX = 64 * 1024;

/** Reads the request body and writes the response body. Emits `sent` when nothing is queued. */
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
    if (!this.#stream.isClosed) this.emit('sent');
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
    // A finished Duplex is destroyed, which would drop queued data, so wait for the stream.
    if (this.#stream.isClosed) done();
    else this.#written = done;
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#stream.reset('cancel');
    done(error);
  }
}
