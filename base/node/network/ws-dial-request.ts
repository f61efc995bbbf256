/** The steps of a dial between its TCP connect and its HTTP request. */
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';

/** Aborts a dial whose TCP connect times out, since TCP retries slowly after a partition. */
export function endUnlessConnected(request: ClientRequest, timeoutMs: number): void {
  request.once('socket', (socket) => {
    const timer = setTimeout(() => {
      const isConnecting = socket.connecting;
      if (isConnecting) request.destroy(new Error(`connection timed out after ${timeoutMs} ms`));
    }, timeoutMs);
    socket.once('connect', () => clearTimeout(timer));
    socket.once('close', () => clearTimeout(timer));
  });
}

/**
 * Sends the request unless `objectionTo` its connection has one. A listener cannot open the
 * WebSocket before that, because it has not seen the request's key.
 */
export function sendIfAllowed(
  request: ClientRequest,
  objectionTo: (socket: Socket) => Promise<string | undefined>,
): void {
  const decide = (objection: string | undefined): void => {
    if (request.destroyed) return;
    if (objection === undefined) request.end();
    else request.destroy(new Error(objection));
  };
  request.once('socket', (socket) => {
    socket.once('connect', () => void objectionTo(socket).then(decide));
  });
}
