/**
 * Responds to the pings of a WebSocket that has `autoPong: false`. With `autoPong`, ws ends the
 * connection when 60 pongs are unsent, as they are behind a large message on a slow link.
 */

/** What this needs of a WebSocket. Without `mask`, ws masks as its side requires. */
interface Pinged {
  pong(payload: Buffer, mask: undefined, onSent: () => void): void;
  on(event: 'ping', listener: (payload: Buffer) => void): unknown;
}

/** While a pong is unsent, only the last ping gets one (RFC 6455, 5.5.3). */
export function respondToPings(webSocket: Pinged): void {
  let latest: Buffer | undefined;
  const send = (ping: Buffer): void =>
    webSocket.pong(ping, undefined, () => {
      if (latest === ping || latest === undefined) latest = undefined;
      else send(latest);
    });
  webSocket.on('ping', (ping) => {
    if (latest === undefined) send(ping);
    latest = ping;
  });
}
