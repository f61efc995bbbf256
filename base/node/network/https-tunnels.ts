/** HTTP over a connection that the caller supplies, for a peer that has no address to dial. */
import { Agent, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import { connect, type ConnectionOptions } from 'node:tls';
import { abortable } from '../../async/abortable';
import { HttpsError, type HttpsRequest } from '../../ports/https-client';
import { formatAddress } from './address';
import { deferHandshake } from '../../http/defer-handshake';

/** The request's own connection, or undefined if `host` and `port` are to be dialed. */
export async function openTunnel(request: HttpsRequest): Promise<Duplex | undefined> {
  if (request.connect === undefined) return undefined;
  // The port cannot name the class.
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- see above
  const opening = request.connect() as Promise<Duplex>;
  try {
    return await abortable(opening, request.signal);
  } catch (cause) {
    opening.then((late) => late.destroy()).catch(() => undefined);
    if (request.signal.aborted) throw cause;
    const message = `dial tcp ${formatAddress(request)}: connect: connection refused`;
    throw new HttpsError('transport', message, { cause });
  }
}

/** A pool that gets a new connection from the `tunnel` option of the request that needs it. */
export class TunnelAgent extends Agent {
  override createConnection(
    options: RequestOptions & { readonly tunnel?: () => Promise<Duplex | undefined> },
    done: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    const fail = done as (error: unknown) => void;
    options
      .tunnel?.()
      .then((tunnel) => {
        done(null, connect({ ...(options as ConnectionOptions), socket: deferHandshake(tunnel) }));
      })
      .catch(fail);
  }
}
