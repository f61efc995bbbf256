/** A call with JSON messages: a plain body for a unary response, one line each for a stream. */
import type { Writable } from 'node:stream';
import { sendPage } from '../../../base/pages/send-page';
import type { Clock } from '../../../base/ports/clock';
import {
  CallSignal,
  GRPC_CODES,
  type Call,
  type CallMeter,
  type GrpcError,
  type MeterCall,
  type Receiver,
  type StreamedBody,
  type WebExchange,
} from '../grpc';
import { KV, toJson, type Method, type MethodKind } from '../proto';
import { refusal, toGrpcError } from '../refusals';

/** The HTTP status for each gRPC code. */
const STATUSES: Readonly<Record<keyof typeof GRPC_CODES, number>> = {
  ok: 200,
  cancelled: 408,
  unknown: 500,
  invalidArgument: 400,
  deadlineExceeded: 504,
  notFound: 404,
  alreadyExists: 409,
  permissionDenied: 403,
  resourceExhausted: 429,
  failedPrecondition: 400,
  aborted: 409,
  outOfRange: 400,
  unimplemented: 501,
  internal: 500,
  unavailable: 503,
  dataLoss: 500,
  unauthenticated: 401,
};
const JSON_TYPE = 'application/json';
/** The gateway's way to send gRPC metadata. */
const METADATA_PREFIX = 'grpc-metadata-';

/** Sends an error response in the format of etcd's gateway. */
export function respondError(exchange: WebExchange, { code, message }: GrpcError): void {
  const body = JSON.stringify({ error: message, message, code: GRPC_CODES[code] });
  sendPage(exchange, { status: STATUSES[code], contentType: JSON_TYPE, body });
}

/** The clock and metrics of a gateway call. */
export interface GatewayCallOptions {
  readonly clock: Clock;
  readonly meterCall: MeterCall | undefined;
}

/** One request of the gateway. */
export class GatewayCall implements Call<object> {
  readonly metadata: Call<object>['metadata'];
  readonly memory: Call<object>['memory'];
  readonly meter: CallMeter | undefined;
  readonly trace: CallMeter['trace'];
  readonly #exchange: WebExchange;
  readonly #method: Method<MethodKind, object, object>;
  readonly #options: GatewayCallOptions;
  /** Undefined for a unary call. */
  readonly #streamed: StreamedBody | undefined;
  #signal: CallSignal | undefined;
  #onRoom: (() => void) | undefined;
  #receiver: Receiver<object> | undefined;
  #answer: object = {};
  #output: Writable | undefined;
  #hasEnded = false;
  #isClosed = false;

  constructor(
    exchange: WebExchange,
    method: Method<MethodKind, object, object>,
    options: GatewayCallOptions,
  ) {
    this.#exchange = exchange;
    this.#method = method;
    this.#options = options;
    this.metadata = metadataOf(exchange);
    this.meter = options.meterCall?.(method, this.metadata, {
      address: exchange.address,
      user: '',
    });
    this.trace = this.meter?.trace;
    this.memory = exchange.memory;
    this.#streamed = this.#isStream ? exchange.streamed(() => this.#drained()) : undefined;
    exchange.onClose(() => this.#close());
  }

  /** Sets the receiver that is notified of drain and close. */
  attach(receiver: Receiver<object>): void {
    this.#receiver = receiver;
  }

  /** Resolves with true when there is room for responses, and with false if the call has ended. */
  async room(): Promise<boolean> {
    if (!this.#hasEnded && this.isCongested) {
      await new Promise<void>((resolve) => (this.#onRoom = resolve));
    }
    return !this.#hasEnded;
  }

  get ignoredCertificate(): Call<object>['ignoredCertificate'] {
    return this.#exchange.certifiedNames();
  }

  get #isStream(): boolean {
    return this.#method.kind !== 'unary';
  }

  get signal(): AbortSignal {
    this.#signal ??= new CallSignal(this.#options.clock, this.metadata, this.#isClosed);
    return this.#signal.signal;
  }

  get isCongested(): boolean {
    return this.#streamed?.outflow.isCongested === true;
  }

  admits(bytes: number): boolean {
    return this.#streamed?.outflow.admits(bytes) !== false;
  }

  send(message: object): void {
    if (this.#hasEnded) return;
    if (this.#isStream) this.#line({ result: toJson(this.#method.response, message) });
    else this.#answer = message;
  }

  end(error?: unknown): void {
    if (this.#hasEnded) return;
    const failure = error === undefined ? undefined : toGrpcError(error);
    if (failure !== undefined && this.#output === undefined) respondError(this.#exchange, failure);
    else if (failure !== undefined) this.#line({ error: streamError(failure) }).end();
    else if (this.#isStream) this.#begin().end();
    else {
      // This throws if the response exceeds the string or memory limit. No header is sent yet, so
      // the caller still gets the error. Overload would make it repeat a write that was applied.
      const text = JSON.stringify(toJson(this.#method.response, this.#answer));
      const isRange = this.#method.path === KV.range.path;
      if (isRange && !this.memory.makeRoom(text.length)) throw refusal('tooManyRequests');
      this.meter?.sent(text.length);
      this.#begin({ 'content-length': String(Buffer.byteLength(text)) });
      this.#exchange.end(text);
    }
    this.#hasEnded = true;
    this.meter?.ended(failure?.code ?? 'ok', failure?.message);
  }

  #close(): void {
    if (!this.#hasEnded) this.meter?.ended('cancelled');
    this.#hasEnded = true;
    this.#isClosed = true;
    this.#signal?.close();
    this.#onRoom?.();
    this.#receiver?.closed();
  }

  #drained(): void {
    this.#onRoom?.();
    this.#receiver?.drained();
  }

  #begin(headers = {}): Writable {
    this.#output ??= this.#exchange.respond(200, { 'content-type': JSON_TYPE, ...headers });
    return this.#output;
  }

  #line(json: object): Writable {
    const output = this.#begin();
    const line = `${JSON.stringify(json)}\n`;
    this.meter?.sent(line.length);
    this.#streamed?.write(Buffer.from(line));
    return output;
  }
}

function metadataOf({ headers }: WebExchange): Call<object>['metadata'] {
  const prefixed = Object.entries(headers)
    .filter(([name]) => name.startsWith(METADATA_PREFIX))
    .map(([name, value]) => [name.slice(METADATA_PREFIX.length), value] as const);
  return { ...headers, ...Object.fromEntries(prefixed) };
}

function streamError({ code, message }: GrpcError): object {
  return { grpc_code: GRPC_CODES[code], http_code: STATUSES[code], message };
}
