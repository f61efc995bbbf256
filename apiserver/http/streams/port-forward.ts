/**
 * The protocols of `portforward`. Each TCP connection has a channel for data and one for an error.
 * With SPDY, also inside a WebSocket, the client opens such pairs as it likes. A plain WebSocket
 * has one pair for each port in its URL.
 */
import { finished } from 'node:stream/promises';
import { onAbort, whenAborted } from '../../../base/async/abortable';
import { childSignal } from '../../../base/async/child-signal';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Channel } from './channel';
import type { StreamService, Upgraded } from './negotiate';
import type { PortDialer } from './pod-access';
import { serveSpdy } from './spdy';
import { webSocketChannels } from './websocket-channels';

const PROTOCOL = 'portforward.k8s.io';
/** SPDY inside a WebSocket. */
export const TUNNEL_PROTOCOL = `SPDY/3.1+${PROTOCOL}`;
const PORT_MAX = 65_535;
/** The time for a Pod to take what a client sent before it left. */
const LINGER_MS = 1000;
/** How long a stream waits, unread, for the other one of its pair, as in a kubelet. */
const PAIRING_MS_MAX = 30_000;
/** Bounds the id that is kept for each unpaired stream. Clients send a small counter. */
const REQUEST_ID_LENGTH_MAX = 256;

interface Target {
  /** For messages. */
  readonly name: string;
  readonly dial: PortDialer;
  readonly clock: Clock;
}

interface Pair {
  readonly port: number;
  readonly data: Channel;
  readonly error: Channel;
}

/** `ports` are those of the URL. */
export function portForward(ports: readonly number[], target: Target): StreamService {
  return {
    websocket: [TUNNEL_PROTOCOL, 'v4.channel.k8s.io', 'v4.base64.channel.k8s.io', ''],
    spdy: [PROTOCOL],
    serve: (upgraded) =>
      upgraded.protocol.endsWith(PROTOCOL)
        ? forwardStreams(upgraded, target)
        : forwardChannels(upgraded, ports, target),
  };
}

async function forwardChannels(
  { connection, protocol, signal }: Upgraded,
  ports: readonly number[],
  target: Target,
): Promise<void> {
  const open = webSocketChannels(connection, protocol);
  const forwards = ports.map((port, index) => {
    const data = open(index * 2);
    const error = open(index * 2 + 1).resume();
    for (const each of [data, error]) each.write(Uint8Array.of(port, port >> 8));
    return forward({ port, data, error }, target, signal);
  });
  await Promise.all(forwards);
}

async function forwardStreams({ connection, signal }: Upgraded, target: Target): Promise<void> {
  const halves = new Map<string, { readonly channel: Channel; readonly forget: Cancel }>();
  void serveSpdy(connection, ({ id, headers, channel }) => {
    const isData = headers.get('streamtype') === 'data';
    // k8s: a client without request ids opens the data stream right after the error stream.
    const request = headers.get('requestid') ?? String(isData ? id - 2 : id);
    const other = halves.get(request);
    if (!isData) channel.resume();
    if (request.length > REQUEST_ID_LENGTH_MAX || (signal.aborted && other === undefined)) {
      channel.destroy();
    } else if (other === undefined) {
      const cancel = target.clock.after(PAIRING_MS_MAX, () => {
        forget();
        channel.resume();
        void channel.finish(isData ? '' : 'timed out waiting for the data stream');
      });
      const forget = (): void => {
        cancel();
        channel.off('close', forget);
        halves.delete(request);
      };
      halves.set(request, { channel: channel.once('close', forget), forget });
    } else {
      other.forget();
      const [data, error] = isData ? [channel, other.channel] : [other.channel, channel];
      void forward({ port: Number(headers.get('port')), data, error }, target, signal);
    }
  });
  await whenAborted(signal);
  for (const { channel } of halves.values()) channel.destroy();
}

async function forward(
  { port, data, error }: Pair,
  { name, dial, clock }: Target,
  parent: AbortSignal,
): Promise<void> {
  const { signal, end } = childSignal(parent);
  data.once('close', end);
  let problem = '';
  try {
    if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) throw new Error('invalid port');
    const socket = await dial(port);
    onAbort(signal, () => {
      if (socket.destroyed) return;
      socket.once(
        'close',
        clock.after(LINGER_MS, () => socket.destroy()),
      );
    });
    data.pipe(socket).pipe(data, { end: false });
    await finished(socket, { writable: false });
    socket.end();
  } catch (cause) {
    // An error makes kubectl exit, so a connection that the client gave up has none.
    if (!signal.aborted) {
      problem = `error forwarding port ${port} to pod ${name}: ${(cause as Error).message}`;
    }
  }
  await data.finish();
  await error.finish(problem);
}
