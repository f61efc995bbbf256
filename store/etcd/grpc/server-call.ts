/** One call on an HTTP/2 stream: frames out, and the trailers that say how it ended. */
import type { Clock } from '../../../base/ports/clock';
import type { CertifiedNames } from '../../../base/tls';
import type { Http2Headers, Http2Stream, ReadGate } from '../../../base/http';
import type { MemoryShare } from '../../client-memory';
import { CallSignal } from './call-signal';
import type { Call, CallMeter, Implementation, MeterCall } from './implementation';
import { framePieces } from './message-frames';
import { trailersOf, type GrpcError } from './status';
import type { Outflow, StreamWindow } from './stream-window';
import { parseTimeoutMs } from './timeout';

export interface ServerCallOptions {
  readonly clock: Clock;
  readonly memory: MemoryShare;
  readonly window: StreamWindow;
  readonly meterCall: MeterCall | undefined;
  /** Converts an implementation's error to the status for the caller. */
  readonly toGrpcError: (error: unknown) => GrpcError;
  readonly certificate: CertifiedNames;
  readonly connection: symbol;
  readonly address: string;
  readonly gate: ReadGate;
  readonly isOverload: (error: unknown) => boolean;
}

const HEADERS = { ':status': '200', 'content-type': 'application/grpc' } as const;

/** Makes an HTTP/2 stream report its queue to a window, which may reset it. */
export function outflowOf(stream: Http2Stream, window: StreamWindow, onRoom: () => void): Outflow {
  const outflow = window.open({
    onRoom,
    awaitsReader: () => stream.awaitsReader,
    reset: () => stream.reset('cancel'),
  });
  stream.onSent = () => outflow.sent();
  stream.onQueued = (bytes) => outflow.queue(bytes);
  return outflow;
}

/** The server side of a gRPC call. */
export class ServerCall implements Call<object> {
  readonly metadata: Http2Headers;
  readonly meter: CallMeter | undefined;
  readonly trace: CallMeter['trace'];
  readonly #stream: Http2Stream;
  /** Undefined if there is no such method. */
  readonly #method: Implementation['method'] | undefined;
  readonly #options: ServerCallOptions;
  readonly #startMs: number;
  /** From its headers until its request was complete. */
  #uploadMs = 0;
  #signal: CallSignal | undefined;
  #hasEnded = false;
  /** Only a streaming call has one. */
  #outflow: Outflow | undefined;

  constructor(
    stream: Http2Stream,
    headers: Http2Headers,
    method: Implementation['method'] | undefined,
    options: ServerCallOptions,
  ) {
    this.metadata = headers;
    const client = { address: options.address, user: options.certificate.commonName ?? '' };
    this.meter = method && options.meterCall?.(method, headers, client);
    this.trace = this.meter?.trace;
    this.#stream = stream;
    this.#method = method;
    this.#options = options;
    this.#startMs = options.clock.monotonicMs();
  }

  get certificate(): CertifiedNames {
    return this.#options.certificate;
  }

  get connection(): symbol {
    return this.#options.connection;
  }

  get timeoutMs(): number | undefined {
    const timeoutMs = this.#wholeTimeoutMs;
    if (timeoutMs === undefined) return undefined;
    return Math.max(1, this.#startMs + timeoutMs - this.#options.clock.monotonicMs());
  }

  get signal(): AbortSignal {
    this.#signal ??= new CallSignal(this.#options.clock, this.metadata, this.#stream.isClosed);
    return this.#signal.signal;
  }

  get memory(): MemoryShare {
    return this.#options.memory;
  }

  get isCongested(): boolean {
    return this.#outflow?.isCongested === true;
  }

  admits(bytes: number): boolean {
    return this.#outflow?.admits(bytes) !== false;
  }

  /** Counts the responses of a streaming call against its connection's window. */
  joinWindow(onRoom: () => void): void {
    this.#outflow = outflowOf(this.#stream, this.#options.window, onRoom);
  }

  /** A request of this size is complete. */
  received(bytes: number): void {
    this.#uploadMs = this.#options.clock.monotonicMs() - this.#startMs;
    this.meter?.received(bytes);
  }

  send(message: object): void {
    if (this.#method === undefined || this.#hasEnded) return;
    if (!this.#stream.hasResponded) this.#stream.respond(HEADERS, { hasTrailers: true });
    const pieces = framePieces(this.#method.response, message);
    this.meter?.sent(pieces.reduce((sum, piece) => sum + piece.length, 0));
    if (this.#method.kind === 'unary') this.#end(pieces, undefined);
    else for (const piece of pieces) this.#stream.write(piece);
  }

  end(error?: unknown): void {
    if (this.#hasEnded) return;
    const { isOverload, gate } = this.#options;
    if (isOverload(error)) gate.rejected(this.#uploadMs > (this.#wholeTimeoutMs ?? Infinity) / 2);
    this.#end([], error === undefined ? undefined : this.#options.toGrpcError(error));
  }

  /** The stream is over. */
  closed(): void {
    if (!this.#hasEnded) this.meter?.ended('cancelled');
    this.#hasEnded = true;
    this.#outflow?.close();
    this.#signal?.close();
  }

  get #wholeTimeoutMs(): number | undefined {
    return parseTimeoutMs(this.metadata['grpc-timeout'] ?? '');
  }

  #end(last: readonly Uint8Array[], failure: GrpcError | undefined): void {
    this.#hasEnded = true;
    this.meter?.ended(failure?.code ?? 'ok', failure?.message);
    const trailers = trailersOf(failure);
    this.#stream.end(last, this.#stream.hasResponded ? trailers : { ...HEADERS, ...trailers });
  }
}
