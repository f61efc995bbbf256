/** The steps of a dial between its TCP connect and its HTTP request. */
import type { ClientRequest } from 'node:http';
import { isIP, type Socket } from 'node:net';

/**
 * Aborts a dial whose TCP connect times out, since TCP retries slowly after a partition. The time
 * begins after the lookup of a host name, which takes 5 s if the first name server is down.
 */
export function endUnlessConnected(request: ClientRequest, timeoutMs: number): void {
  request.once('socket', (socket) => {
    let timer: NodeJS.Timeout | undefined;
    const end = (): void => {
      const isConnecting = socket.connecting;
      if (isConnecting) request.destroy(new Error(`connection timed out after ${timeoutMs} ms`));
    };
    const begin = (): void => void (timer = setTimeout(end, timeoutMs));
    if (isIP(request.host) === 0) socket.once('lookup', begin);
    else begin();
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
