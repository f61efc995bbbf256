/**
 * The few calls of etcd's v3 API that the benchmarks make, over node:http2. With many calls in
 * flight this client limits the rate: `bench/etcd/load.ts` does not.
 */
import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import {
  Cluster,
  KV,
  Lease,
  Maintenance,
  Watch,
  type Given,
  type Method,
  type MethodKind,
  type Of,
  type WatchCreateRequest,
} from '../../store/etcd/proto';
import { WatchCounts } from './generated/etcd-counts';
import { GrpcFrames, grpcFrame } from './grpc-frames';
import type { Pair } from '../harness/peer';

/** HTTP/2's own 64 KiB would make a stream of watch events wait for its client. */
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

  /** Any call with one response. */
  async ask<Request extends object, Response extends object>(
    method: Method<MethodKind, Request, Response>,
    request: Given<Request>,
  ): Promise<Response> {
    return method.response.decode(await this.#call(method, request));
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#call(KV.put, { key, value });
  }

  async get(key: Uint8Array): Promise<void> {
    await this.#call(KV.range, { key });
  }

  /** All puts in one transaction. */
  async putAll(pairs: readonly Pair[], leaseId = NO_ID): Promise<void> {
    const success = pairs.map(([key, value]) => ({ requestPut: { key, value, leaseId } }));
    await this.#call(KV.txn, { success });
  }

  async deleteRange(key: Uint8Array, rangeEnd: Uint8Array): Promise<void> {
    await this.#call(KV.deleteRange, { key, rangeEnd });
  }

  /** Compacts at the present revision. With `physical` it waits until the history is removed. */
  async compact({ physical = false } = {}): Promise<void> {
    const key = Buffer.from('/bench/compacted');
    await this.put(key, key);
    const { kvs } = KV.range.response.decode(await this.#call(KV.range, { key }));
    await this.#call(KV.compact, { revision: kvs[0]?.modRevision, physical });
  }

  /** The present revision, by a linearizable read. */
  async revision(): Promise<number> {
    const response = await this.#call(KV.range, { key: Uint8Array.of(0) });
    return KV.range.response.decode(response).header?.revision ?? 0;
  }

  /** Grants a lease, and returns a function that renews it. */
  async grantLease(ttl: number): Promise<() => Promise<void>> {
    const leaseId = await this.grant(ttl);
    return async () => {
      if (!(await this.renew(leaseId))) throw new Error('Lease expired');
    };
  }

  /** Grants a lease, and returns its id. */
  async grant(ttl: number): Promise<string> {
    return Lease.grant.response.decode(await this.#call(Lease.grant, { ttl })).leaseId;
  }

  /** False if the lease has ended. */
  async renew(leaseId: string): Promise<boolean> {
    return Lease.keepAlive.response.decode(await this.#call(Lease.keepAlive, { leaseId })).ttl > 0;
  }

  async leaseIds(): Promise<readonly string[]> {
    const { leases } = Lease.leases.response.decode(await this.#call(Lease.leases, {}));
    return leases.map(({ leaseId }) => leaseId);
  }

  async leaseKeys(leaseId: string): Promise<readonly Uint8Array[]> {
    const { timeToLive } = Lease;
    return timeToLive.response.decode(await this.#call(timeToLive, { leaseId, keys: true })).keys;
  }

  async hashKv(): Promise<void> {
    await this.#call(Maintenance.hashKv, {});
  }

  /** Receives a whole backup, and drops it. */
  async snapshot(): Promise<void> {
    await this.#call(Maintenance.snapshot, {}, { dropsResponse: true });
  }

  async defragment(): Promise<void> {
    await this.#call(Maintenance.defragment, {});
  }

  /** Raft's term. */
  async term(): Promise<number> {
    const { status } = Maintenance;
    return status.response.decode(await this.#call(status, {})).raftTerm;
  }

  async isLeader(): Promise<boolean> {
    const { status } = Maintenance;
    const { header, leader } = status.response.decode(await this.#call(status, {}));
    return header?.memberId === leader;
  }

  async memberId(): Promise<string> {
    const { status } = Maintenance;
    return status.response.decode(await this.#call(status, {})).header?.memberId ?? NO_ID;
  }

  /** Adds a voter. */
  async addMember(peerUrl: string): Promise<void> {
    await this.#call(Cluster.memberAdd, { peerUrls: [peerUrl] });
  }

  async removeMember(memberId: string): Promise<void> {
    await this.#call(Cluster.memberRemove, { memberId });
  }

  /**
   * Opens watches of a prefix on one stream, or with `rangeEnd` of another range. Resolves, when
   * all are there, with a function that ends them.
   */
  async watch(
    prefix: Uint8Array,
    count: number,
    onEvents: (encoded: readonly Uint8Array[]) => void,
    options: Given<Of<typeof WatchCreateRequest>> = {},
  ): Promise<() => void> {
    const stream = this.#open(Watch.watch.path);
    stream.on('error', () => undefined);
    const frames = new GrpcFrames();
    let missing = count;
    const created = new Promise<void>((resolve) => {
      stream.on('data', (chunk: Buffer) => {
        frames.take(chunk, (message) => {
          const { created: isCreated, events } = WatchCounts.decode(message);
          if (isCreated && --missing === 0) resolve();
          if (events.length > 0) onEvents(events);
        });
      });
    });
    const end = prefixRangeEnd(prefix) ?? Uint8Array.of(0);
    const request = Watch.watch.request.encode({
      createRequest: { key: prefix, rangeEnd: end, ...options },
    });
    for (let i = 0; i < count; i++) stream.write(grpcFrame(request));
    await created;
    return () => stream.close(constants.NGHTTP2_CANCEL);
  }

  close(): void {
    for (const { session } of this.#places) session.destroy();
  }

  #call<T extends object>(
    method: Method<MethodKind, T, object>,
    message: Given<T>,
    { dropsResponse = false } = {},
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(method.path);
      const chunks: Buffer[] = [];
      let status = '';
      const look = (headers: IncomingHttpHeaders): void => {
        status = String(headers['grpc-status'] ?? status);
      };
      stream.on('data', (chunk: Buffer) => dropsResponse || chunks.push(chunk));
      stream.on('response', look);
      stream.on('trailers', look);
      stream.on('error', reject);
      stream.on('end', () => {
        if (status === '0') resolve(Buffer.concat(chunks).subarray(5));
        else reject(new Error(`${method.path} failed with gRPC status ${status}`));
      });
      stream.end(grpcFrame(method.request.encodePooled(message)));
    });
  }

  #open(path: string): ClientHttp2Stream {
    return this.#session().request({
      ':method': 'POST',
      ':path': path,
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
  const session = connect(endpoint, {
    settings: { initialWindowSize: WINDOW_BYTES },
    // In MB. Requests pile up while a member stalls.
    maxSessionMemory: 1024,
  });
  session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  // Each request fails by itself; the next one dials again.
  session.on('error', () => undefined);
  return session;
}
