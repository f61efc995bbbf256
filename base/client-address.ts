/** Names the other end of an accepted socket. */

let localClients = 0;

/** A client's `host:port` for logs. Those of a Unix socket have none, and are numbered. */
export function clientAddress(socket: {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}): string {
  const host = socket.remoteAddress?.replace(/^::ffff:(?=.*\.)/, '');
  if (host === undefined) return `local:${++localClients}`;
  return `${host}:${socket.remotePort ?? 0}`;
}
