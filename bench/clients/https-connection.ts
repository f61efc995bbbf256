/**
 * One HTTP/1.1 connection that asks one thing at a time. Load and servers share the machine, so it
 * does no more than find the end of an answer: Node's own client would be most of what is measured.
 */
import { connect, type TLSSocket } from 'node:tls';
import type { ApiTarget } from '../harness/api-cluster';

const END_OF_HEAD = '\r\n\r\n';
/** What ends an answer of unknown length; JSON has no such bytes inside. */
const END_OF_CHUNKS = Buffer.from('\r\n0\r\n\r\n');

/** A server, with a client certificate if that takes the place of the token. */
export interface ConnectionTarget extends ApiTarget {
  readonly identity?: { readonly cert: string; readonly key: string };
}

/** A connection, kept open between requests. */
export class HttpsConnection {
  readonly #socket: TLSSocket;
  readonly #head: string;
  #onData: (data: Buffer) => void = () => undefined;
  #onError: (error: Error) => void = () => undefined;

  private constructor(socket: TLSSocket, { token, url }: ApiTarget) {
    this.#socket = socket;
    this.#head = `HTTP/1.1\r\nhost: ${new URL(url).host}\r\nauthorization: Bearer ${token}\r\n`;
    socket.on('data', (data: Buffer) => this.#onData(data));
    socket.on('error', (error: Error) => this.#onError(error));
    socket.on('close', () => this.#onError(new Error('The server closed the connection')));
  }

  static open(target: ConnectionTarget): Promise<HttpsConnection> {
    const { hostname, port } = new URL(target.url);
    return new Promise((resolve, reject) => {
      const options = {
        host: hostname,
        port: Number(port),
        ca: target.authority,
        ...target.identity,
      };
      const socket = connect(options, () => resolve(new HttpsConnection(socket, target)));
      socket.setNoDelay(true);
      socket.once('error', reject);
    });
  }

  send(method: string, path: string, body = ''): Promise<number> {
    return new Promise((resolve, reject) => {
      const answer = new Answer();
      this.#onError = reject;
      this.#onData = (data) => {
        if (!answer.add(data)) return;
        if (answer.status < 300) resolve(answer.bytes);
        else reject(new Error(`${method} ${path} returned ${String(answer.status)}`));
      };
      this.#write(method, path, body);
    });
  }

  close(): void {
    this.#onError = () => undefined;
    this.#socket.destroy();
  }

  #write(method: string, path: string, body: string): void {
    // Only an apply needs a field manager.
    const patch = path.includes('?fieldManager=') ? 'apply-patch+yaml' : 'merge-patch+json';
    const type = method === 'PATCH' ? `application/${patch}` : 'application/json';
    const length = Buffer.byteLength(body);
    const about =
      length === 0 ? '' : `content-type: ${type}\r\ncontent-length: ${String(length)}\r\n`;
    this.#socket.write(`${method} ${path} ${this.#head}${about}\r\n${body}`);
  }
}

/** An answer as it arrives. */
class Answer {
  status = 0;
  bytes = 0;
  /** The length of the whole response; unknown while it is sent in chunks. */
  #length: number | undefined;
  #head = '';
  #tail = Buffer.alloc(0);

  /** Takes bytes; true when they were the last. */
  add(data: Buffer): boolean {
    this.bytes += data.length;
    if (this.status === 0) {
      this.#head += data.toString('latin1');
      const end = this.#head.indexOf(END_OF_HEAD);
      if (end === -1) return false;
      this.status = Number(this.#head.slice(9, 12));
      const length = /content-length: (\d+)/i.exec(this.#head.slice(0, end))?.[1];
      if (length !== undefined) this.#length = end + END_OF_HEAD.length + Number(length);
    }
    if (this.#length !== undefined) return this.bytes >= this.#length;
    const { length } = END_OF_CHUNKS;
    this.#tail = Buffer.concat([this.#tail, data.subarray(-length)]).subarray(-length);
    return this.#tail.equals(END_OF_CHUNKS);
  }
}
