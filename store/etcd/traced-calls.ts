/** Gives each call of gRPC and of the JSON gateway its trace. */
import { RequestTrace, type TraceSink } from '../load/request-trace';
import type { CallMeter, MeterCall, MeteredMethod } from './grpc';
import { KV } from './proto';

/** What is the same for all calls of a method. */
interface TracedMethod {
  readonly name: string;
  readonly isDuplex: boolean;
  readonly isOpenEnded: boolean;
  /** The size of a login would give away the length of its password. */
  readonly hidesSize: boolean;
}

/** Extends `meterCall`. The services trace each request of a bidirectional stream themselves. */
export function withTraces(sink: TraceSink, meterCall: MeterCall | undefined): MeterCall {
  const methods = new WeakMap<MeteredMethod, TracedMethod>();
  return (method, metadata, client) => {
    const traced = methods.getOrInsertComputed(method, describe);
    const trace = new RequestTrace(sink, client, traced.name, 'receive');
    trace.isOpenEnded = traced.isOpenEnded;
    return new TracedCall(traced, trace, meterCall?.(method, metadata, client));
  };
}

function describe({ path, kind }: MeteredMethod): TracedMethod {
  return {
    name: path.slice(path.lastIndexOf('/') + 1),
    isDuplex: kind === 'duplex',
    isOpenEnded: kind !== 'unary' && path !== KV.rangeStream.path,
    hidesSize: path.startsWith('/etcdserverpb.Auth/'),
  };
}

class TracedCall implements CallMeter {
  readonly trace: RequestTrace;
  readonly #method: TracedMethod;
  readonly #meter: CallMeter | undefined;

  constructor(method: TracedMethod, trace: RequestTrace, meter: CallMeter | undefined) {
    this.trace = trace;
    this.#method = method;
    this.#meter = meter;
  }

  received(bytes: number): void {
    this.#meter?.received(bytes);
    if (this.#method.isDuplex) return;
    if (!this.#method.hidesSize) this.trace.bytesIn += bytes;
    this.trace.enter('serve');
  }

  sent(bytes: number): void {
    this.#meter?.sent(bytes);
    if (!this.trace.isOpenEnded) this.trace.bytesOut += bytes;
    else if (!this.#method.isDuplex) this.trace.streamed(bytes);
  }

  ended(outcome: Parameters<CallMeter['ended']>[0], message = ''): void {
    this.#meter?.ended(outcome);
    if (this.#method.isDuplex && (outcome === 'ok' || outcome === 'cancelled')) return;
    // Any other message may quote the request.
    this.trace.end(message.startsWith('etcdserver: ') ? message : outcome);
  }
}
