/**
 * Responds to the pings of a WebSocket that has `autoPong: false`. With `autoPong`, ws ends the
 * connection when 60 pongs are unsent, as they are behind a large message on a slow link.
 */
import type { WebSocket } from 'ws';

/** While a pong is unsent, only the last ping gets one (RFC 6455, 5.5.3). */
export function respondToPings(webSocket: WebSocket): void {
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
