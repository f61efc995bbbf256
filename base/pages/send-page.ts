/** Writes a complete response, over any version of HTTP. */
import type { Writable } from 'node:stream';
import { gzip } from 'node:zlib';
import type { HttpAnswer } from './pages';

/** The request to respond to. */
export interface PageRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** Sends the headers, and returns the stream for the body. */
  respond(status: number, headers: Readonly<Record<string, string>>): Writable;
}

/** Sends a page with its length, without which an HTTP/1.0 connection could not stay open. */
export function sendPage(request: PageRequest, page: HttpAnswer): void {
  const { status, contentType, headers } = page;
  const send = (body: Buffer, encoding = {}): void => {
    const type = contentType === undefined ? {} : { 'content-type': contentType };
    const length = { 'content-length': String(body.length) };
    const output = request.respond(status, { ...type, ...length, ...encoding, ...headers });
    output.end(request.method === 'HEAD' || body.length === 0 ? undefined : body);
  };
  const plain = Buffer.from(page.body);
  if (page.isCompressible !== true || !acceptsGzip(request.headers['accept-encoding'])) {
    send(plain);
    return;
  }
  // It compresses on another thread, so a scrape does not delay Raft.
  gzip(plain, (error, packed) =>
    error === null ? send(packed, { 'content-encoding': 'gzip' }) : send(plain),
  );
}

function acceptsGzip(header: PageRequest['headers'][string]): boolean {
  return String(header)
    .split(',')
    .some((offer) => /^\s*gzip\s*(;|$)/i.test(offer) && !/;\s*q=0(\.0*)?\s*$/i.test(offer));
}
