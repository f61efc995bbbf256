/** Gives each call of gRPC and of the JSON gateway its trace. */
import { RequestTrace, type TraceSink } from '../load/request-trace';
import type { MeterCall } from './grpc';
import { KV } from './proto';

/** Extends `meterCall`. The services trace each request of a bidirectional stream themselves. */
export function withTraces(sink: TraceSink, meterCall: MeterCall | undefined): MeterCall {
  return (method, metadata, client) => {
    const { path, kind } = method;
    const meter = meterCall?.(method, metadata, client);
    const trace = new RequestTrace(sink, client, path.slice(path.lastIndexOf('/') + 1), 'receive');
    trace.isOpenEnded = kind !== 'unary' && path !== KV.rangeStream.path;
    return {
      trace,
      received: (bytes) => {
        meter?.received(bytes);
        if (kind === 'duplex') return;
        // The size of a login would give away the length of its password.
        if (!path.startsWith('/etcdserverpb.Auth/')) trace.bytesIn += bytes;
        trace.enter('serve');
      },
      sent: (bytes) => {
        meter?.sent(bytes);
        if (!trace.isOpenEnded) trace.bytesOut += bytes;
        else if (kind !== 'duplex') trace.streamed(bytes);
      },
      ended: (outcome, message = '') => {
        meter?.ended(outcome);
        if (kind === 'duplex' && (outcome === 'ok' || outcome === 'cancelled')) return;
        // Any other message may quote the request.
        trace.end(message.startsWith('etcdserver: ') ? message : outcome);
      },
    };
  };
}
