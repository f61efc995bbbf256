/**
 * Requests over HTTP/2, many on one connection, as Go's clients make them. Load and servers share
 * the machine, so it does no more than find the end of an answer, like `https-connection.ts`.
 */
import { connect, type TLSSocket } from 'node:tls';
import { RealClock } from '../../base/node';
import {
  encodeHeaders,
  FLAG,
  FRAME,
  FrameWriter,
  HEAD_BYTES,
  HeaderDecoder,
  SETTING,
  uint32,
  WINDOW_BYTES_MAX,
} from '../../base/http2';
import type { ApiTarget } from '../api/cluster';
import type { ApiConnection } from './https-connection';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const FIRST_WINDOW_BYTES = 65_535;

/** One request under way. */
interface Exchange {
  readonly onHead?: () => void;
  readonly onData: (data: Buffer) => void;
  readonly onEnd: () => void;
  readonly onError: (error: Error) => void;
  status: number;
  bytes: number;
}

class Http2Client {
  readonly #socket: TLSSocket;
  readonly #output: FrameWriter;
  readonly #headers = new HeaderDecoder();
  readonly #common: Readonly<Record<string, string>>;
  readonly #exchanges = new Map<number, Exchange>();
  #lastId = -1;
  #received = 0;
  #rest: Buffer = Buffer.alloc(0);

  private constructor(socket: TLSSocket, { token, url }: ApiTarget) {
    this.#socket = socket;
    this.#common = { authorization: `Bearer ${token}`, ':authority': new URL(url).host };
    socket.write(PREFACE);
    this.#output = new FrameWriter(socket, new RealClock());
    const window = Uint8Array.of(0, SETTING.windowBytes, ...uint32(WINDOW_BYTES_MAX));
    this.#output.write(FRAME.settings, 0, 0, window);
    this.#grant(WINDOW_BYTES_MAX - FIRST_WINDOW_BYTES);
    socket.on('data', (data: Buffer) => this.#read(data));
    const fail = (error: Error): void => {
      for (const { onError } of this.#exchanges.values()) onError(error);
    };
    socket.on('error', fail);
    socket.on('close', () => fail(new Error('The server closed the connection')));
  }

  static open(target: ApiTarget): Promise<Http2Client> {
    const { hostname: host, port } = new URL(target.url);
    return new Promise((resolve, reject) => {
      const options = { host, port: Number(port), ca: target.authority, ALPNProtocols: ['h2'] };
      const socket = connect(options, () => resolve(new Http2Client(socket, target)));
      socket.setNoDelay(true);
      socket.once('error', reject);
    });
  }

  send(method: string, path: string, body: string, exchange: Exchange): void {
    const id = (this.#lastId += 2);
    this.#exchanges.set(id, exchange);
    const head = { ':method': method, ':path': path, ':scheme': 'https', ...this.#common };
    const type = body === '' ? {} : { 'content-type': 'application/json' };
    const end = body === '' ? FLAG.endStream : 0;
    this.#output.write(
      FRAME.headers,
      FLAG.endHeaders | end,
      id,
      encodeHeaders({ ...head, ...type }),
    );
    if (body !== '') this.#output.write(FRAME.data, FLAG.endStream, id, Buffer.from(body));
  }

  close(): void {
    this.#exchanges.clear();
    this.#socket.destroy();
  }

  #grant(bytes: number): void {
    this.#output.write(FRAME.windowUpdate, 0, 0, uint32(bytes));
  }

  #read(piece: Buffer): void {
    const bytes = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const [type = 0, flags = 0] = [bytes[at + 3], bytes[at + 4]];
      const id = bytes.readUInt32BE(at + 5);
      this.#readFrame(type, flags, id, bytes.subarray(at + HEAD_BYTES, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
  }

  #readFrame(type: number, flags: number, id: number, payload: Buffer): void {
    if (type === FRAME.settings && (flags & FLAG.ack) === 0) {
      this.#output.write(FRAME.settings, FLAG.ack, 0, Buffer.alloc(0));
    }
    const exchange = this.#exchanges.get(id);
    if (type === FRAME.headers) {
      const status = this.#headers.decode(payload)[':status'];
      if (exchange !== undefined) exchange.status = Number(status);
      exchange?.onHead?.();
    }
    if (type === FRAME.data) {
      this.#received += payload.length;
      if (this.#received > WINDOW_BYTES_MAX / 2) {
        this.#grant(this.#received);
        this.#received = 0;
      }
      if (exchange !== undefined) exchange.bytes += payload.length;
      exchange?.onData(payload);
    }
    const isOfStream = type === FRAME.data || type === FRAME.headers;
    if (!isOfStream || (flags & FLAG.endStream) === 0) return;
    this.#exchanges.delete(id);
    exchange?.onEnd();
  }
}

/** One caller, who asks one thing at a time of a connection that it shares with others. */
class Caller implements ApiConnection {
  readonly #client: Http2Client;

  constructor(client: Http2Client) {
    this.#client = client;
  }

  send(method: string, path: string, body = ''): Promise<number> {
    return new Promise((resolve, reject) => {
      const exchange: Exchange = {
        ...{ status: 0, bytes: 0, onData: () => undefined, onError: reject },
        onEnd: () => {
          if (exchange.status < 300) resolve(exchange.bytes);
          else reject(new Error(`${method} ${path} was answered with ${String(exchange.status)}`));
        },
      };
      this.#client.send(method, path, body, exchange);
    });
  }

  follow(path: string, onData: (data: Buffer) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const onEnd = (): void => reject(new Error(`${path} has ended`));
      const exchange = { status: 0, bytes: 0, onHead: resolve, onData, onEnd, onError: reject };
      this.#client.send('GET', path, '', exchange);
    });
  }

  close(): void {
    this.#client.close();
  }
}

/** Callers that share connections, ten each. */
export async function openCallers(
  target: ApiTarget,
  count: number,
): Promise<readonly ApiConnection[]> {
  const clients: Http2Client[] = [];
  for (let i = 0; i < count; i += 10) clients.push(await Http2Client.open(target));
  return Array.from(
    { length: count },
    (_, i) => new Caller(clients[i % clients.length] as Http2Client),
  );
}
