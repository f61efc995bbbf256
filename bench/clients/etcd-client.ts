/** The benchmarks' client of etcd's v3 API. A call costs it far less than it costs a server. */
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
import { GrpcConnection, type Call } from './grpc-connection';
import { GrpcFrames, grpcFrame, HEADER_BYTES } from './grpc-frames';

/** A key and its value. */
export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** How a client connects. */
export interface EtcdClientOptions {
  /** To each member; 1 by default. */
  readonly connections?: number;
  /** The deadline that the servers get with each call. */
  readonly timeoutSeconds?: number;
}

/** What a call needs besides its request. */
interface SendOptions {
  /** Further encoded fields of the request, which many requests may share. */
  readonly rest?: Buffer;
  readonly onData?: (chunk: Buffer) => void;
}

/** Calls the members in turn, as etcd's Go client does. Connects on first use, and after a loss. */
export class EtcdClient {
  readonly #places: readonly { readonly url: string; connection?: GrpcConnection }[];
  readonly #timeout: string | undefined;
  #next = 0;

  constructor(
    urls: readonly string[],
    { connections = 1, timeoutSeconds }: EtcdClientOptions = {},
  ) {
    this.#places = urls.flatMap((url) => Array.from({ length: connections }, () => ({ url })));
    this.#timeout = timeoutSeconds === undefined ? undefined : `${timeoutSeconds}S`;
  }

  /** Makes a call, and resolves with the size of its response, which it does not decode. */
  send<Request extends object>(
    { path, request: type }: Method<MethodKind, Request, object>,
    request: Given<Request>,
    { rest, onData }: SendOptions = {},
  ): Promise<number> {
    const head = grpcFrame(type, request, rest?.length);
    return new Promise((resolve, reject) => {
      this.#nextConnection().start({
        path,
        body: rest === undefined ? [head] : [head, rest],
        onData,
        onEnd: (bytes) => (bytes > 0 ? resolve(bytes) : reject(new Error(`${path} failed`))),
        onLost: reject,
      });
    });
  }

  /** Makes a call with one response. */
  async ask<Request extends object, Response extends object>(
    method: Method<MethodKind, Request, Response>,
    request: Given<Request>,
  ): Promise<Response> {
    const chunks: Buffer[] = [];
    await this.send(method, request, { onData: (chunk) => chunks.push(chunk) });
    return method.response.decode(Buffer.concat(chunks).subarray(HEADER_BYTES));
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.send(KV.put, { key, value });
  }

  async get(key: Uint8Array): Promise<void> {
    await this.send(KV.range, { key });
  }

  /** All puts in one transaction. */
  async putAll(pairs: readonly Pair[], leaseId = NO_ID): Promise<void> {
    const success = pairs.map(([key, value]) => ({ requestPut: { key, value, leaseId } }));
    await this.send(KV.txn, { success });
  }

  async deleteRange(key: Uint8Array, rangeEnd: Uint8Array): Promise<void> {
    await this.send(KV.deleteRange, { key, rangeEnd });
  }

  /** Compacts at the present revision. With `physical` it waits until the history is removed. */
  async compact({ physical = false } = {}): Promise<void> {
    const key = Buffer.from('/bench/compacted');
    await this.put(key, key);
    const { kvs } = await this.ask(KV.range, { key });
    await this.send(KV.compact, { revision: kvs[0]?.modRevision, physical });
  }

  /** The present revision, by a linearizable read. */
  async revision(): Promise<number> {
    return (await this.ask(KV.range, { key: Uint8Array.of(0) })).header?.revision ?? 0;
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
    return (await this.ask(Lease.grant, { ttl })).leaseId;
  }

  /** False if the lease has ended. */
  async renew(leaseId: string): Promise<boolean> {
    return (await this.ask(Lease.keepAlive, { leaseId })).ttl > 0;
  }

  async leaseIds(): Promise<readonly string[]> {
    const { leases } = await this.ask(Lease.leases, {});
    return leases.map(({ leaseId }) => leaseId);
  }

  async leaseKeys(leaseId: string): Promise<readonly Uint8Array[]> {
    return (await this.ask(Lease.timeToLive, { leaseId, keys: true })).keys;
  }

  async hashKv(): Promise<void> {
    await this.send(Maintenance.hashKv, {});
  }

  /** Receives a whole backup, and drops it. */
  async snapshot(): Promise<void> {
    const frames = new GrpcFrames();
    let remainingBytes = 0;
    const onMessage = (message: Uint8Array): void => {
      ({ remainingBytes } = Maintenance.snapshot.response.decode(message));
    };
    await this.send(Maintenance.snapshot, {}, { onData: (chunk) => frames.take(chunk, onMessage) });
    if (remainingBytes > 0) throw new Error(`The backup lacks ${remainingBytes} bytes`);
  }

  async defragment(): Promise<void> {
    await this.send(Maintenance.defragment, {});
  }

  /** Raft's term. */
  async term(): Promise<number> {
    return (await this.ask(Maintenance.status, {})).raftTerm;
  }

  async isLeader(): Promise<boolean> {
    const { header, leader } = await this.ask(Maintenance.status, {});
    return header?.memberId === leader;
  }

  async memberId(): Promise<string> {
    return (await this.ask(Maintenance.status, {})).header?.memberId ?? NO_ID;
  }

  /** Adds a voter. */
  async addMember(peerUrl: string): Promise<void> {
    await this.send(Cluster.memberAdd, { peerUrls: [peerUrl] });
  }

  async removeMember(memberId: string): Promise<void> {
    await this.send(Cluster.memberRemove, { memberId });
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
    const { path, request } = Watch.watch;
    const rangeEnd = prefixRangeEnd(prefix) ?? Uint8Array.of(0);
    const frame = grpcFrame(request, { createRequest: { key: prefix, rangeEnd, ...options } });
    const created = Promise.withResolvers<undefined>();
    let missing = count;
    const onMessage = (message: Uint8Array): void => {
      const { created: isCreated, events } = WatchCounts.decode(message);
      if (isCreated && --missing === 0) created.resolve(undefined);
      if (events.length > 0) onEvents(events);
    };
    const frames = new GrpcFrames();
    const call: Call = {
      path,
      body: Array.from({ length: count }, () => frame),
      staysOpen: true,
      onData: (chunk) => frames.take(chunk, onMessage),
      onEnd: () => created.reject(new Error(`${path} failed`)),
      onLost: created.reject,
    };
    const connection = this.#nextConnection();
    connection.start(call);
    await created.promise;
    return () => connection.cancel(call);
  }

  close(): void {
    for (const { connection } of this.#places) connection?.close();
  }

  #nextConnection(): GrpcConnection {
    const place = this.#places[this.#next++ % this.#places.length];
    if (place === undefined) throw new Error('Cannot ask etcd without an endpoint');
    if (place.connection?.isUsable !== true) {
      place.connection = new GrpcConnection(place.url, this.#timeout);
    }
    return place.connection;
  }
}
