/**
 * The few calls of etcd's v3 API that the benchmark makes, framed by hand over node:http2: the
 * cheapest client that Node allows, so that the load generator is not what is measured.
 */
import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { ProtoWriter } from '../../base/encoding/proto-writer';
import { ProtoReader } from '../../base/encoding/protobuf';
import { GrpcFrames, grpcFrame } from './grpc-frames';
import type { Listed, Pair, Watches } from '../store/peer';

/** HTTP/2's own 64 KiB would make a list of 10 MB wait for its client 150 times. */
const WINDOW_BYTES = 16 * 1024 * 1024;

/** A client with several connections, used in turn and made again when they end. */
export class EtcdClient {
  readonly #places: { readonly endpoint: string; session: ClientHttp2Session }[];
  #next = 0;

  constructor(endpoints: readonly string[], connectionsEach: number) {
    this.#places = endpoints.flatMap((endpoint) =>
      Array.from({ length: connectionsEach }, () => ({ endpoint, session: dial(endpoint) })),
    );
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#call('KV/Put', new ProtoWriter().bytes(1, key).bytes(2, value).take());
  }

  /** All puts in one transaction. */
  async putAll(pairs: readonly Pair[]): Promise<void> {
    const txn = new ProtoWriter();
    for (const [key, value] of pairs) {
      txn.message(2, (operation) =>
        operation.message(2, (put) => put.bytes(1, key).bytes(2, value)),
      );
    }
    await this.#call('KV/Txn', txn.take());
  }

  /** A linearizable point read; fails if the key is missing, so that no one measures misses. */
  async get(key: Uint8Array): Promise<void> {
    const { pairs } = await this.#range(new ProtoWriter().bytes(1, key));
    if (pairs === 0) throw new Error('Cannot read a benchmark key: not found');
  }

  /** A linearizable list of the keys with a prefix; a limit of 0 is none. */
  list(prefix: Uint8Array, limit: number): Promise<Listed> {
    const end = prefixRangeEnd(prefix) ?? Uint8Array.of(0);
    return this.#range(new ProtoWriter().bytes(1, prefix).bytes(2, end).counter(3, limit));
  }

  /** Compacts at the present revision. */
  async compact(): Promise<void> {
    const key = Buffer.from('/bench/compacted');
    await this.put(key, key);
    const found = await this.#call('KV/Range', new ProtoWriter().bytes(1, key).take());
    await this.#call('KV/Compact', new ProtoWriter().counter(1, modRevision(found)).take());
  }

  /** Opens watches of a prefix on one stream; resolves when all are there. */
  async watch(
    prefix: Uint8Array,
    count: number,
    onEvents: (count: number) => void,
  ): Promise<Watches> {
    const stream = this.#open('Watch/Watch');
    stream.on('error', () => undefined);
    const frames = new GrpcFrames();
    let missing = count;
    let onProgress: () => void = () => undefined;
    const created = new Promise<void>((resolve) => {
      stream.on('data', (chunk: Buffer) => {
        for (const message of frames.take(chunk)) {
          const { isCreated, events } = readWatchResponse(message);
          if (isCreated && --missing === 0) resolve();
          if (events > 0) onEvents(events);
          else if (!isCreated) onProgress();
        }
      });
    });
    const end = prefixRangeEnd(prefix) ?? Uint8Array.of(0);
    const request = new ProtoWriter()
      .message(1, (create) => create.bytes(1, prefix).bytes(2, end))
      .take();
    for (let i = 0; i < count; i++) stream.write(grpcFrame(request));
    await created;
    const ask = grpcFrame(new ProtoWriter().message(3, () => undefined).take());
    return {
      progress: () => {
        return new Promise((resolve) => {
          onProgress = resolve;
          stream.write(ask);
        });
      },
    };
  }

  close(): void {
    for (const { session } of this.#places) session.destroy();
  }

  async #range(request: ProtoWriter): Promise<Listed> {
    const answer = new ProtoReader(await this.#call('KV/Range', request.take()));
    let [pairs, total] = [0, 0];
    while (answer.next()) {
      if (answer.field === 4) total = answer.counter();
      else {
        if (answer.field === 2) pairs += 1;
        answer.skip();
      }
    }
    return { pairs, total };
  }

  #call(method: string, message: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(method);
      const chunks: Buffer[] = [];
      let status = '';
      const look = (headers: IncomingHttpHeaders): void => {
        status = String(headers['grpc-status'] ?? status);
      };
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('response', look);
      stream.on('trailers', look);
      stream.on('error', reject);
      stream.on('end', () => {
        if (status === '0') resolve(Buffer.concat(chunks).subarray(5));
        else reject(new Error(`Cannot ${method}: etcd answered with gRPC status ${status}`));
      });
      stream.end(grpcFrame(message));
    });
  }

  #open(method: string): ClientHttp2Stream {
    return this.#session().request({
      ':method': 'POST',
      ':path': `/etcdserverpb.${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
  }

  #session(): ClientHttp2Session {
    const place = this.#places[this.#next++ % this.#places.length];
    if (place === undefined) throw new Error('Cannot ask etcd without an endpoint');
    if (place.session.destroyed || place.session.closed) place.session = dial(place.endpoint);
    return place.session;
  }
}

function dial(endpoint: string): ClientHttp2Session {
  const session = connect(endpoint, { settings: { initialWindowSize: WINDOW_BYTES } });
  session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  // Each request fails by itself; the next one dials again.
  session.on('error', () => undefined);
  return session;
}

/** Of the one pair of an answer: ids make the header's numbers too large for a `ProtoReader`. */
function modRevision(answer: Uint8Array): number {
  const reader = new ProtoReader(answer);
  while (reader.next() && reader.field !== 2) reader.skip();
  const pair = reader.message();
  while (pair.next() && pair.field !== 3) pair.skip();
  return pair.counter();
}

function readWatchResponse(message: Uint8Array): {
  readonly isCreated: boolean;
  readonly events: number;
} {
  const response = new ProtoReader(message);
  let isCreated = false;
  let events = 0;
  while (response.next()) {
    if (response.field === 3) isCreated = response.flag();
    else {
      if (response.field === 11) events += 1;
      response.skip();
    }
  }
  return { isCreated, events };
}
