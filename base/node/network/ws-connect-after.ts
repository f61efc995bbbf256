/** Delays a TLS dial: the check of the server's certificate is synchronous, and cannot wait. */
import type { ClientRequestArgs } from 'node:http';
import { isIP } from 'node:net';
import { connect, type ConnectionOptions } from 'node:tls';

/** A `createConnection` that connects as ws does, once `prepare` has resolved. */
export function connectAfter(prepare: () => Promise<void>): ClientRequestArgs['createConnection'] {
  return (request, done) => {
    // The request's path would be taken for that of a Unix socket.
    const options = { ...request, path: undefined } as unknown as ConnectionOptions;
    const { host = '', servername = isIP(host) === 0 ? host : '' } = options;
    prepare()
      .then(() => done(null, connect({ ...options, servername })))
      .catch((error: unknown) => done(error as Error, undefined as never));
    return undefined;
  };
}
