/** A loopback port without TLS, whose connections go on to a port of the store with TLS. */
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { connect, type SecureContext } from 'node:tls';
import { containFaults } from '../../../base/http/contain-faults';
import { awaitFirstBytes } from '../../../base/node/network/http-listener';
import { listenOn } from '../../../base/node/network/listen-on';
import { SameUserGuard } from '../../../base/node/network/same-user/same-user-guard';
import { checkServerName } from '../../../base/tls/server-name';
import { LOOPBACK } from '../../../setup/settings/cluster-options';
import { reset } from '../../faults/relay';

/**
 * No member's certificate has this name. So the member's guard against browsers takes the host of
 * a request as unproven, as on a plain port of its own, and rejects a page after DNS rebinding.
 */
const UNPROVEN_NAME = 'plain-link.invalid';

/** An open port. */
export interface PlainPort extends Disposable {
  readonly port: number;
}

/** The port lends the link's certificate to its clients, so it admits only this user. */
export async function openPlainPort(
  tlsPort: number,
  identity: Promise<SecureContext>,
): Promise<PlainPort> {
  const guard = new SameUserGuard({ remedy: 'use a link with TLS' });
  await guard.requireUsable('a link without TLS');
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (plain) => {
    sockets.add(plain);
    plain.once('close', () => sockets.delete(plain));
    const forwardAs = (protocol: string) => (): void =>
      void identity.then((context) => forward(plain, tlsPort, context, protocol));
    awaitFirstBytes(plain, { onHttp2: forwardAs('h2') }, forwardAs('http/1.1'));
  });
  containFaults(server);
  guard.guard(server);
  await listenOn(server, `${LOOPBACK}:0`);
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function forward(plain: Socket, port: number, secureContext: SecureContext, alpn: string): void {
  const secure = connect({
    host: LOOPBACK,
    port,
    secureContext,
    ALPNProtocols: [alpn],
    servername: UNPROVEN_NAME,
    checkServerIdentity: (_name, shown) => checkServerName(LOOPBACK, shown),
  });
  secure.allowHalfOpen = true;
  secure.setNoDelay(true);
  secure.on('error', () => reset(plain));
  // What the client has written still goes out, but it can no longer read the responses.
  plain.once('close', () => secure.end().resume());
  plain.pipe(secure).pipe(plain);
}
