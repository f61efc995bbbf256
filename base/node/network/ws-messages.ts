/**
 * A WebSocket as a stream of messages, for watches (K35), logs and commands. The HTTP server hands
 * over the connection once it has decided to upgrade.
 */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';
import { containWith } from '../../http/contain-faults';
import { respondToPings } from './ws-pongs';

/** A connection whose client requested a protocol upgrade. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  /** What the client sent after its headers. */
  readonly head: Buffer;
}

/** How the server accepts it. */
export interface WebSocketTerms {
  /** The subprotocol: one that the client offered, or empty. */
  readonly protocol: string;
  readonly headerLines: readonly string[];
  /** Whether the server sends binary messages rather than text. */
  readonly isBinary: boolean;
  readonly incomingBytesMax: number;
}

/** Each chunk is one message. Undefined if the client is gone, or got a 400 for its handshake. */
export function acceptWebSocket(
  { request, socket, head }: Upgrade,
  { protocol, headerLines, isBinary, incomingBytesMax }: WebSocketTerms,
): Promise<Duplex | undefined> {
  const server = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: incomingBytesMax,
    clientTracking: false,
    autoPong: false,
  });
  // ws rejects a name that is no HTTP token, such as `SPDY/3.1+portforward.k8s.io`.
  delete request.headers['sec-websocket-protocol'];
  server.on('headers', (lines) => {
    lines.push(...headerLines);
    if (protocol !== '') lines.push(`Sec-WebSocket-Protocol: ${protocol}`);
  });
  return new Promise((resolve) => {
    if (socket.destroyed) resolve(undefined);
    socket.once('close', () => resolve(undefined));
    server.handleUpgrade(request, socket, head, (opened) => {
      resolve(containWith(messagesOf(containWith(opened, socket), isBinary), socket));
    });
  });
}

function messagesOf(webSocket: WebSocket, binary: boolean): Duplex {
  const messages = new Duplex({
    readableObjectMode: true,
    readableHighWaterMark: 1,
    read: () => webSocket.resume(),
    // A failure must not destroy the messages that a client sent before it left.
    write: (message: Buffer, _encoding, done) => webSocket.send(message, { binary }, () => done()),
    final: (done) => {
      webSocket.close(1000);
      done();
    },
    destroy: (_error, done) => {
      webSocket.terminate();
      done(null);
    },
  });
  webSocket.on('message', (message) => {
    if (!messages.push(message)) webSocket.pause();
  });
  respondToPings(webSocket);
  // 'close' follows every error.
  webSocket.on('error', () => undefined).once('close', () => messages.push(null));
  return messages;
}
