/** Hands an HTTP/1.1 connection over to a WebSocket or to SPDY. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Readable, type Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ApiRequest, ApiResponse } from '../../machinery/api-handler';
import { isTokenProtocol, upgradeOf } from './request-head';

/** A response that may switch protocols. */
export interface UpgradeResponse extends ApiResponse {
  /** With status 101: takes over the connection. On a WebSocket, each chunk is a message. */
  readonly upgrade?: {
    readonly protocol: string;
    readonly serve: (connection: Duplex) => Promise<void>;
  };
}

/** A request to upgrade the connection to another protocol. */
export interface UpgradeRequest {
  readonly request: IncomingMessage;
  readonly socket: Socket;
  readonly head: Buffer;
}

/** Implemented by `acceptWebSocket` of `base/node`. */
type AcceptWebSocket = (
  upgrade: UpgradeRequest,
  terms: {
    readonly protocol: string;
    readonly headerLines: readonly string[];
    readonly isBinary: boolean;
    readonly incomingBytesMax: number;
  },
) => Promise<Duplex | undefined>;

/** How a server speaks WebSocket. It needs one of the two. */
export interface WebSocketOptions {
  readonly acceptWebSocket?: AcceptWebSocket;
  /** Responds with a WebSocket that carries each chunk as a message. It serves only watches. */
  readonly sendMessages?: (
    upgrade: UpgradeRequest & { readonly isProtocol: (name: string) => boolean },
    messages: AsyncIterable<Uint8Array>,
    options?: { readonly binary: boolean },
  ) => Promise<void>;
}

/** Watch clients send only pings and a close frame. */
const WATCH_INCOMING_BYTES_MAX = 4096;
/** The time for a silent client to read the rest and close, as ws has it. */
const LINGER_MS = 30_000;
/** The largest WebSocket message that a client may send, as in Kubernetes. */
const INCOMING_BYTES_MAX = 32 * 2 ** 20;

/** Whether {@link switchProtocols} must send this response. */
export function isSwitching(request: ApiRequest, answer: UpgradeResponse): boolean {
  const isWatch = answer.hasMessages === true && !(answer.body instanceof Uint8Array);
  return answer.upgrade !== undefined || (isWatch && upgradeOf(request) === 'websocket');
}

/** Resolves when nothing is left to do. A watch sends each chunk as one message (K35). */
export async function switchProtocols(
  upgrade: UpgradeRequest,
  answer: UpgradeResponse,
  { acceptWebSocket: accept = rejectWebSocket, sendMessages }: WebSocketOptions,
): Promise<void> {
  const body = answer.body as AsyncIterable<Uint8Array>;
  if (answer.upgrade === undefined) {
    const isProtocol = (name: string): boolean => !isTokenProtocol(name);
    const binary = String(answer.headers['content-type']).includes('protobuf');
    if (sendMessages) return sendMessages({ ...upgrade, isProtocol }, body, { binary });
    const offered = upgrade.request.headers['sec-websocket-protocol']?.split(/[\s,]+/);
    const messages = await accept(upgrade, {
      protocol: offered?.find(isProtocol) ?? '',
      headerLines: [],
      isBinary: binary,
      incomingBytesMax: WATCH_INCOMING_BYTES_MAX,
    });
    if (messages === undefined) await body[Symbol.asyncIterator]().return?.();
    else await pipeline(body, messages.resume());
    return;
  }
  Readable.from(body).resume();
  const { protocol, serve } = answer.upgrade;
  const headerLines = Object.entries(answer.headers).flatMap(([name, values]) =>
    [values].flat().map((value) => `${name}: ${value.replace(/[\r\n]/g, ' ')}`),
  );
  const isBinary = !protocol.includes('base64');
  const connection =
    'upgrade' in answer.headers
      ? acceptRaw(upgrade, headerLines)
      : await accept(upgrade, {
          protocol,
          headerLines,
          isBinary,
          incomingBytesMax: INCOMING_BYTES_MAX,
        });
  if (connection !== undefined) await serve(connection);
}

function rejectWebSocket(): Promise<never> {
  return Promise.reject(new Error('This request needs the option acceptWebSocket.'));
}

function acceptRaw({ socket, head }: UpgradeRequest, headerLines: readonly string[]): Duplex {
  socket.write(['HTTP/1.1 101 Switching Protocols', ...headerLines, '', ''].join('\r\n'));
  socket.setTimeout(0).unshift(head);
  socket.once('finish', () => socket.setTimeout(LINGER_MS, () => socket.destroy()));
  return socket;
}
