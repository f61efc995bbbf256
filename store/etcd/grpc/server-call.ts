/** One call on an HTTP/2 stream: frames out, and the trailers that say how it ended. */
import type { Clock } from '../../../base/ports/clock';
import type { CertifiedNames } from '../../../base/tls';
import type { Http2Headers, Http2Stream, ReadGate } from '../../../base/http';
import { CallSignal } from './call-signal';
import type { HeldBytes } from './held-bytes';
import type { Call, CallMeter, Implementation, MeterCall } from './implementation';
import { framePieces } from './message-frames';
import { trailersOf, type GrpcError } from './status';
import { parseTimeoutMs } from './timeout';

export interface ServerCallOptions {
  readonly clock: Clock;
  readonly memory: HeldBytes;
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
/** A stream that buffers more than this has a slow reader. */
const CONGESTED_BYTES = 1024 * 1024;
/** Watches may buffer this much while memory allows: a blocked one reads its events from disk. */
const BURST_BYTES = 8 * 1024 * 1024;
/** A burst of many small messages ends sooner, because blocked watches get fewer, larger ones. */
const BURST_MESSAGES = 64;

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
  /** Messages that were sent since the buffer last held at most `CONGESTED_BYTES`. */
  #burstMessages = 0;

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

  get isCongested(): boolean {
    const { queuedBytes } = this.#stream;
    const { memory } = this.#options;
    const mayBurst = this.#method?.kind === 'duplex' && this.#burstMessages < BURST_MESSAGES;
    if (mayBurst && memory.isNearlyEmpty) return queuedBytes > BURST_BYTES;
    return queuedBytes > (memory.isFull ? 0 : CONGESTED_BYTES);
  }

  /** A request of this size is complete. */
  received(bytes: number): void {
    this.#uploadMs = this.#options.clock.monotonicMs() - this.#startMs;
    this.meter?.received(bytes);
  }

  send(message: object): void {
    if (this.#method === undefined || this.#hasEnded) return;
    if (!this.#stream.hasResponded) this.#stream.respond(HEADERS, { hasTrailers: true });
    this.#burstMessages = this.#stream.queuedBytes > CONGESTED_BYTES ? this.#burstMessages + 1 : 0;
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
