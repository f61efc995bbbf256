/** What a listening socket needs to behave like Go's. */

/**
 * TCP keepalive. Without it, a client whose machine lost power would keep its watches forever:
 * WebSockets have their own pings, but other connections do not.
 */
export const TCP_KEEPALIVE = { keepAlive: true, keepAliveInitialDelay: 30_000 } as const;

/**
 * Connections that wait to be accepted. The system lowers it to its own limit. With Node's 511, the
 * clients of a failed server would lose a second or more to dropped packets.
 */
export const LISTEN_BACKLOG = 65_535;
