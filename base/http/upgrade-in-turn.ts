/**
 * Makes a pipelined upgrade wait for the responses before it (RFC 9112 9.3.2). Node emits `upgrade`
 * at once, while an earlier response may still own the socket. It also stops telling those
 * responses that the socket has drained or closed, so this does that in its place.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

type UpgradeListener = (request: IncomingMessage, socket: Socket, head: Buffer) => void;

/** Listens for a server's upgrades, and passes each on once its connection is free. */
export function onUpgradeInTurn(server: Server, serve: UpgradeListener): void {
  /** The pipelined responses that do not have their socket yet. */
  const queues = new WeakMap<Socket, Set<ServerResponse>>();
  server.prependListener('request', ({ socket }, response) => {
    if (response.socket !== null) return;
    const queue = queues.getOrInsertComputed(socket, () => new Set()).add(response);
    response.once('socket', () => queue.delete(response));
  });
  server.on('upgrade', (request: IncomingMessage, upgraded: Socket, head: Buffer) => {
    const { socket } = request;
    // Node has removed its own listener.
    upgraded.on('error', () => upgraded.destroy());
    if (ownerOf(socket) === undefined) serve(request, upgraded, head);
    else whenFree(socket, queues.get(socket) ?? [], () => serve(request, upgraded, head));
  });
}

function whenFree(socket: Socket, queued: Iterable<ServerResponse>, run: () => void): void {
  const onDrain = (): void => void ownerOf(socket)?.emit('drain');
  const onEnd = (): void => socket.destroySoon();
  const onClose = (): void => {
    for (const response of queued) response.destroy().req.destroy();
  };
  const proceed = (): void => {
    // The client has left, or a response was the connection's last.
    if (!socket.writable) return;
    const owner = ownerOf(socket);
    if (owner !== undefined) {
      owner.once('finish', proceed);
      return;
    }
    // After the last response, Node has started its timer for an idle connection.
    socket.off('drain', onDrain).off('end', onEnd).off('close', onClose).setTimeout(0);
    run();
  };
  socket.on('drain', onDrain).on('end', onEnd).on('close', onClose);
  proceed();
}

/** Node has no public accessor, and emits no event for the responses that it makes itself. */
function ownerOf(socket: Socket): ServerResponse | undefined {
  return (socket as { _httpMessage?: ServerResponse | null })._httpMessage ?? undefined;
}
