/** Calls of one method over {@link LoadConnection}s, for a load that needs their responses. */
import type { Given, Method, MethodKind } from '../../store/etcd/proto';
import { HEADER_BYTES } from '../clients/grpc-frames';
import { LoadConnection } from './load-connection';

/** Calls the members in turn. A broken connection is an uncaught error, which ends the run. */
export class MethodClient<Request extends object, Response extends object> {
  readonly #method: Method<MethodKind, Request, Response>;
  readonly #connections: readonly LoadConnection[];
  #calls = 0;

  constructor(urls: readonly string[], method: Method<MethodKind, Request, Response>) {
    const fail = (cause: Error): never => {
      throw new Error(`${method.path} lost its connection`, { cause });
    };
    this.#method = method;
    this.#connections = urls.map((url) => new LoadConnection(url, method.path, fail));
  }

  async call(message: Given<Request>): Promise<Response> {
    const { path, request, response } = this.#method;
    const connection = this.#connections[
      this.#calls++ % this.#connections.length
    ] as LoadConnection;
    const { buffer, byteOffset, length } = request.encodePooled(message, HEADER_BYTES);
    const frame = Buffer.from(buffer, byteOffset, length);
    frame.writeUIntBE(length - HEADER_BYTES, 0, HEADER_BYTES);
    const bytes = await connection.fetch(frame);
    if (bytes.length === 0) throw new Error(`${path} failed`);
    return response.decode(bytes.subarray(HEADER_BYTES));
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}
