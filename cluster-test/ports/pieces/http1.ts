/** HTTP/1.1 requests as bytes. */
import type { Random } from '../../../base/ports/random';
import { chance } from './damage';
import type { Header, Request } from './requests';

/** The request line and the headers. */
export function http1Head(
  { method, path, headers }: Omit<Request, 'body'>,
  version = 'HTTP/1.1',
): Buffer {
  const lines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('');
  return Buffer.from(`${method} ${path} ${version}\r\nhost: localhost\r\n${lines}\r\n`, 'latin1');
}

/** The head and the body, which has a length or comes in chunks. */
export function http1Pieces(random: Random, request: Request): Buffer[] {
  const { body } = request;
  const version = chance(random, 0.05) ? 'HTTP/1.0' : undefined;
  const headWith = (header: Header): Buffer =>
    http1Head({ ...request, headers: [...request.headers, header] }, version);
  if (body.length === 0) return [http1Head(request, version)];
  if (chance(random, 0.6)) return [headWith(['content-length', String(body.length)]), body];
  const cut = 1 + random.below(body.length);
  const chunks = [body.subarray(0, cut), body.subarray(cut)].filter(({ length }) => length > 0);
  const end = random.pick(['0\r\n\r\n', '0;a=b\r\nx-trailer: a\r\n\r\n', '']);
  return [headWith(['transfer-encoding', 'chunked']), ...chunks.map(chunkOf), Buffer.from(end)];
}

function chunkOf(bytes: Buffer): Buffer {
  const size = Buffer.from(`${bytes.length.toString(16)}\r\n`);
  return Buffer.concat([size, bytes, Buffer.from('\r\n')]);
}
