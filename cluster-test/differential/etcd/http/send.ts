/** Sends a request exactly as it was generated, which Node's HTTP/1 client would not. */
import { once } from 'node:events';
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { STYLES, type PlainRequest, type Style } from './requests';

/** A port on loopback. */
export interface Endpoint {
  readonly port: number;
  readonly tls?: ConnectionOptions | undefined;
}

/** A final response. Its status is 0 if the server sent none. */
export interface PlainResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Without its transfer and content encodings. */
  readonly body: string;
  /** Whether the connection took another request. Undefined for HTTP/2. */
  readonly staysOpen?: boolean;
}

const NO_RESPONSE: PlainResponse = { status: 0, headers: {}, body: '' };
/** The status if the server neither responds nor closes the connection. */
export const SILENT = -1;
const SILENCE_MS_MAX = 30_000;
const HOST = '127.0.0.1';

/** Sends the request on a new connection. */
export async function send({ port, tls }: Endpoint, request: PlainRequest): Promise<PlainResponse> {
  const style: Style = STYLES[request.style];
  const isHttp2 = style.version === '2';
  const ALPNProtocols = isHttp2 ? ['h2', 'http/1.1'] : [];
  const secure = tls && connectTls({ ...tls, host: HOST, port, ALPNProtocols });
  const socket = secure ?? connect(port, HOST);
  const silence = new Promise<PlainResponse>((resolve) => {
    socket.setTimeout(SILENCE_MS_MAX, () => resolve({ ...NO_RESPONSE, status: SILENT }));
  });
  try {
    await Promise.race([silence, once(socket, secure ? 'secureConnect' : 'connect')]);
    socket.on('error', () => undefined);
    if (isHttp2 && secure && secure.alpnProtocol !== 'h2') return NO_RESPONSE;
    const target = style.target?.(request.path) ?? request.path;
    const exchange = isHttp2 ? exchangeHttp2 : exchangeHttp1;
    return await Promise.race([silence, exchange(socket, request.method, target, style)]);
  } finally {
    socket.destroy();
  }
}

function decoded(body: Buffer, headers: PlainResponse['headers']): string {
  return String(
    headers['content-encoding'] === 'gzip' && body.length > 0 ? gunzipSync(body) : body,
  );
}

function exchangeHttp2(
  socket: Socket,
  method: string,
  target: string,
  { headers, body }: Style,
): Promise<PlainResponse> {
  const session = connectHttp2(`http://${HOST}`, { createConnection: () => socket });
  session.on('error', () => undefined);
  const fields = { ':method': method, ':path': target, ...headers };
  const stream = session.request(fields, { endStream: body === undefined });
  if (body !== undefined) stream.end(body);
  const pieces: Buffer[] = [];
  let head: IncomingHttpHeaders | undefined;
  stream.on('response', (given) => (head = given));
  stream.on('data', (piece: Buffer) => pieces.push(piece)).on('error', () => undefined);
  return new Promise((resolve) => {
    stream.on('close', () => {
      session.destroy();
      const got = { ...head } as PlainResponse['headers'];
      const text = decoded(Buffer.concat(pieces), got);
      resolve({ status: Number(got[':status'] ?? 0), headers: got, body: text });
    });
  });
}

async function exchangeHttp1(
  socket: Socket,
  method: string,
  target: string,
  { version, headers, body = '' }: Style,
): Promise<PlainResponse> {
  const fields = Object.entries<string | undefined>({ host: HOST, ...headers })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`${method} ${target} HTTP/${version ?? '1.1'}\r\n${fields.join('')}\r\n${body}`);
  const reader = new ResponseReader(socket);
  const response = await reader.response(method);
  if (response.status < 200) return response;
  socket.write(`HEAD /nothing HTTP/1.1\r\nhost: ${HOST}\r\n\r\n`);
  return { ...response, staysOpen: (await reader.response('HEAD')).status !== 0 };
}

/** Reads HTTP/1 responses from a socket. */
class ResponseReader {
  readonly #pieces: AsyncIterator<Buffer, undefined>;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.#pieces = socket[Symbol.asyncIterator]();
  }

  async response(method: string): Promise<PlainResponse> {
    const [first = '', ...lines] = (await this.#until('\r\n\r\n')).split('\r\n');
    const status = Number(/^HTTP\/1\.[01] (\d+)/.exec(first)?.[1] ?? 0);
    if (status === 0) return NO_RESPONSE;
    if (status === 100) return this.response(method);
    const headers: Record<string, string> = {};
    for (const line of lines) {
      const [, name = '', value = ''] = /^(.*?): *(.*)$/.exec(line) ?? [];
      headers[name.toLowerCase()] = value;
    }
    if (method === 'HEAD' || status === 101) return { status, headers, body: '' };
    const body =
      headers['transfer-encoding'] === 'chunked'
        ? await this.#chunks()
        : await this.#take(Number(headers['content-length'] ?? Infinity));
    return { status, headers, body: decoded(body, headers) };
  }

  async #chunks(): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for (;;) {
      const length = parseInt(await this.#until('\r\n'), 16);
      if (!(length > 0)) break;
      chunks.push((await this.#take(length + 2)).subarray(0, length));
    }
    // The trailers end with an empty line.
    while ((await this.#until('\r\n')) !== '');
    return Buffer.concat(chunks);
  }

  /** Empty if the connection ends first. */
  async #until(end: string): Promise<string> {
    while (!this.#buffered.includes(end)) if (!(await this.#readMore())) return '';
    const taken = await this.#take(this.#buffered.indexOf(end) + end.length);
    return String(taken).slice(0, -end.length);
  }

  async #take(length: number): Promise<Buffer> {
    while (this.#buffered.length < length && (await this.#readMore()));
    const taken = this.#buffered.subarray(0, length);
    this.#buffered = this.#buffered.subarray(taken.length);
    return taken;
  }

  async #readMore(): Promise<boolean> {
    const piece = (await this.#pieces.next().catch(() => undefined))?.value;
    if (piece !== undefined) this.#buffered = Buffer.concat([this.#buffered, piece]);
    return piece !== undefined;
  }
}
