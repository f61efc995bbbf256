/** Agrees with a client on the protocol of an upgraded connection. */
import type { Duplex } from 'node:stream';
import { whenAborted } from '../../../base/async/abortable';
import { childSignal } from '../../../base/async/child-signal';
import { textResponse } from '../encoding/respond';
import type { RequestContext } from '../request-context';
import type { HandlerParts } from '../served-resource';
import { isTokenProtocol, upgradeOf } from '../server/request-head';
import type { UpgradeResponse } from '../server/upgrade';

/** A connection after the handshake. */
export interface Upgraded {
  readonly connection: Duplex;
  readonly isSpdy: boolean;
  readonly protocol: string;
  /** Aborts when the client is gone or the server stops. */
  readonly signal: AbortSignal;
}

/** What a subresource speaks. */
export interface StreamService {
  /** The empty name is for a client that offers none. */
  readonly websocket: readonly string[];
  readonly spdy: readonly string[];
  /** The connection ends when this resolves. */
  readonly serve: (upgraded: Upgraded) => Promise<void>;
}

const SPDY_HEADER = 'x-stream-protocol-version';

/** Responds with 101 for the first of the client's protocols that the service has. */
export function negotiate(
  { request, signal }: RequestContext,
  { watches }: HandlerParts,
  service: StreamService,
): UpgradeResponse {
  const isSpdy = upgradeOf(request) === 'spdy';
  const accepted = isSpdy ? service.spdy : service.websocket;
  const names = request.headers[isSpdy ? SPDY_HEADER : 'sec-websocket-protocol'] ?? '';
  if (isSpdy && names === '') {
    return textResponse(400, 'unable to upgrade: header X-Stream-Protocol-Version is missing\n');
  }
  const offered = names.split(/[\s,]+/).filter((name) => !isTokenProtocol(name));
  const protocol = offered.find((name) => accepted.includes(name));
  if (protocol === undefined) {
    const lists = `client supports [${offered.join(' ')}], server accepts [${accepted.join(' ')}]`;
    return textResponse(403, `unable to upgrade: unable to negotiate protocol: ${lists}\n`);
  }
  async function serve(connection: Duplex): Promise<void> {
    const lifetime = childSignal(signal);
    const release = watches.add(lifetime.end);
    try {
      await service.serve({
        connection,
        isSpdy,
        protocol: protocol ?? '',
        signal: lifetime.signal,
      });
    } finally {
      release();
      lifetime.end();
      connection.end();
    }
  }
  const headers = { connection: 'Upgrade', upgrade: 'SPDY/3.1', [SPDY_HEADER]: protocol };
  return {
    status: 101,
    headers: isSpdy ? headers : {},
    body: emptyUntil(signal),
    upgrade: { protocol, serve },
  };
}

/** An empty body that ends with the signal. The audit log takes its end for the request's. */
async function* emptyUntil(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  await whenAborted(signal);
  yield* [];
}
