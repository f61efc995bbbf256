/** Decides which HTTP/1.1 requests take over their connection. */
import { IncomingMessage } from 'node:http';
import { upgradeOf } from './request-head';

/**
 * Node stops parsing, and so loses the body, whenever `upgrade` is true. Only WebSockets and SPDY
 * are served, so an offer of another protocol such as `h2c` is ignored (RFC 9110 7.8). Node 20 has
 * no `shouldUpgradeCallback` for this.
 */
export class Http1Request extends IncomingMessage {
  get upgrade(): boolean {
    return this.method === 'CONNECT' || upgradeOf(this) !== undefined;
  }

  set upgrade(_isOffered: boolean) {
    // Node assigns its own decision here.
  }
}
