/** Resets TLS connections at the TCP level, for fault injection and shutdown. */
import type { Server, Socket } from 'node:net';

/** A `TLSSocket` cannot send an RST, so this remembers the TCP socket below each. */
export class ConnectionResets {
  readonly #tcpSockets = new Map<string, Socket>();

  /** Tracks the connections that a TLS server accepts. */
  track(server: Server): void {
    server.on('connection', (tcp: Socket) => {
      const key = keyOf(tcp);
      this.#tcpSockets.set(key, tcp);
      tcp.once('close', () => this.#tcpSockets.delete(key));
    });
  }

  /**
   * The client gets ECONNRESET. The TLS socket closes by itself: destroying it here would free
   * Node's HTTP parser while that is running.
   */
  reset(tls: Socket): void {
    if (!tls.writable) return;
    this.#tcpSockets.get(keyOf(tls))?.resetAndDestroy();
  }

  /** Closes every connection, also those that have not finished their TLS handshake. */
  destroyAll(): void {
    for (const tcp of this.#tcpSockets.values()) tcp.destroy();
  }
}

function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return [localAddress, remoteAddress, remotePort].join();
}
