/** A well-behaved client, which each port must serve whatever the others have sent. */
import { http1Head } from './pieces/http1';
import type { Api, Header } from './pieces/requests';
import { webSocketHeaders } from './pieces/upgrades';
import { open } from './play';
import type { Port } from './servers/port';

const DEADLINE_MS = 60_000;
const PUT = '{"key":"YQ==","value":"YQ=="}';

const PATHS: Readonly<Record<Api, string>> = {
  kubernetes: '/api/v1/namespaces/default',
  etcd: '/v3/kv/put',
  native: '/',
  pages: '/version',
  ui: '/keelson/v1/session',
};

/** Rejects unless a new connection gets the port's usual response. */
export async function askAsBystander(port: Port): Promise<void> {
  const expected = `HTTP/1.1 ${port.status ?? (port.api === 'native' ? 101 : 200)}`;
  const tls = { protocols: ['http/1.1'], version: 'TLSv1.3', hasCertificate: true } as const;
  const { socket } = await open(port, port.isTls ? tls : undefined);
  const { promise, resolve } = Promise.withResolvers<string>();
  socket.setTimeout(DEADLINE_MS, () => resolve('no response'));
  socket.on('error', (error) => resolve(error.message)).on('end', () => resolve('no response'));
  socket.once('data', (chunk: Buffer) => resolve(chunk.toString()));
  socket.write(requestTo(port));
  const response = await promise;
  socket.destroy();
  if (response.startsWith(expected)) return;
  throw new Error(`Another client of "${port.name}" got: ${response.slice(0, 500)}`);
}

function requestTo({ api, token, path = PATHS[api] }: Port): Buffer {
  const headers: Header[] = api === 'native' ? webSocketHeaders('keelson-raft.v1') : [];
  if (token !== undefined) headers.push(['authorization', `Bearer ${token}`]);
  if (api !== 'etcd') return http1Head({ method: 'GET', path, headers });
  headers.push(['content-length', String(PUT.length)]);
  return Buffer.concat([http1Head({ method: 'POST', path, headers }), Buffer.from(PUT)]);
}
