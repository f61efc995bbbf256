/**
 * A WebSocket on which only the server sends: browsers and dashboards receive watch events this way
 * (K35). The HTTP server hands over the connection once it has decided to upgrade.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';

/** A connection whose client requested a protocol upgrade. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  /** What the client sent after its headers. */
  readonly head: Buffer;
  /** Whether one of the offered subprotocols may be chosen. */
  readonly isProtocol: (name: string) => boolean;
}

/** Watch clients send only pings and a close frame. */
const INCOMING_BYTES_MAX = 4096;

/**
 * Sends each chunk as one message, as fast as the client takes them, and closes normally at the
 * end. An invalid handshake is rejected with 400. Resolves when nothing is left to do.
 */
export async function sendMessages(
  { request, socket, head, isProtocol }: Upgrade,
  messages: AsyncIterable<Uint8Array>,
  { binary } = { binary: false },
): Promise<void> {
  const server = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: INCOMING_BYTES_MAX,
    clientTracking: false,
    handleProtocols: (offered) => [...offered].find(isProtocol) ?? false,
  });
  const webSocket = await new Promise<WebSocket | undefined>((resolve) => {
    socket.once('close', () => resolve(undefined));
    server.handleUpgrade(request, socket, head, resolve);
  });
  webSocket?.on('error', () => undefined); // 'close' follows every error.
  for await (const message of messages) {
    if (webSocket === undefined || !(await isSent(webSocket, message, binary))) return;
  }
  webSocket?.close(1000);
}

function isSent(webSocket: WebSocket, message: Uint8Array, binary: boolean): Promise<boolean> {
  return new Promise((resolve) => {
    webSocket.send(message, { binary }, (error) => resolve(!error));
  });
}
