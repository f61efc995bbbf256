/** Keeps Node's HTTPS server from resetting a connection on which it applies backpressure. */
import type { Server, Socket } from 'node:net';

/**
 * Node pauses its parser if a request begins before the previous response is flushed. TLS goes on
 * feeding that parser directly, which fails with `HPE_PAUSED`. Once a socket has had a `data`
 * listener, Node feeds the parser from the socket's stream instead, which can be paused.
 * Call it on a new server, before anything else listens for its connections.
 */
export function parseFromStream(server: Server): void {
  const [serveHttp1] = server.listeners('secureConnection');
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: Socket) => {
    serveHttp1?.call(server, socket);
    socket.on('data', ignore).off('data', ignore);
  });
}

function ignore(): void {
  // Only its registration matters.
}
