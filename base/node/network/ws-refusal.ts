/** Tells a client why it is refused, in whichever protocol it speaks. */
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import { containFaults } from '../../http/contain-faults';
import { onUpgradeInTurn } from '../../http/upgrade-in-turn';
import { failGrpcCalls, GRPC_STATUS } from './fail-grpc-calls';
import { createUpgradeServer } from './http-listener';
import { CLOSE } from './ws-link';

/** How long a refused client may hold a descriptor. */
const LINGER_MS = 5_000;
/** RFC 6455, 5.5. */
const CLOSE_REASON_BYTES_MAX = 123;

/** Takes over a connection from which nothing has been read. `reason` is ASCII. */
export function refuseConnection(socket: Socket, reason: string): void {
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(timer));
  const server = createUpgradeServer(undefined, {
    onHttp2: () => failGrpcCalls(socket, GRPC_STATUS.permissionDenied, reason),
    onRequest: (_request, response) => {
      response.writeHead(403, { 'content-type': 'text/plain', connection: 'close' });
      response.end(`${reason}\n`);
    },
  });
  containFaults(server);
  // keelson's clients show the reason of a close, but not the body of a failed upgrade.
  onUpgradeInTurn(server, (request, upgraded, head) => {
    const sockets = new WebSocketServer({ noServer: true, maxPayload: 1 });
    sockets.handleUpgrade(request, upgraded, head, (webSocket) => {
      webSocket.on('error', () => undefined);
      webSocket.close(CLOSE.refused, reason.slice(0, CLOSE_REASON_BYTES_MAX));
    });
  });
  server.emit('connection', socket);
}
