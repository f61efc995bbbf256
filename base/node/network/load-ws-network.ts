/** Loads ws, and HTTP and TLS with it, only for a program that opens a socket. */
import type * as Ws from './ws-network';

/** Like `new WsNetwork`. */
export function loadWsNetwork(options: Ws.WsNetworkOptions): Ws.WsNetwork {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- A sole store needs none.
  return new (require('./ws-network') as typeof Ws).WsNetwork(options);
}
