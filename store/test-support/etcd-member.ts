/** A local store behind the etcd API on a real port, and a client on the official gRPC library. */
import {
  Client,
  credentials,
  Metadata,
  type ChannelCredentials,
  type ClientDuplexStream,
} from '@grpc/grpc-js';
import type { Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { SeededRandom, type Random } from '../../base/ports/random';
import { realCredentials, RealClock, WsNetwork, type WsNetworkOptions } from '../../base/node';
import { ClientMemory, type MemoryShare } from '../client-memory';
import { MemoryEngine, type KvEngine } from '../engine';
import { EtcdServer, type ServedMember } from '../etcd';
import type { Given, Method, MethodKind } from '../etcd/proto';
import type { MemberList } from '../membership';
import { openLocalStore } from '../replica';

/** The IDs of this member and its cluster. */
export const SERVED = { clusterId: 'c1d0e5f0a1b2c3d4', memberId: 'a1d0e5f0a1b2c3d4' } as const;

/** A range of everything. */
export const ALL_KEYS = { key: utf8('\0'), rangeEnd: utf8('\0') };

/** The id with this number. */
export function idOf(number: number): string {
  return number.toString(16).padStart(16, '0');
}

/** A connection's share of a budget that no other connection uses. */
export function loneShare(bytesMax?: number): MemoryShare {
  return new ClientMemory({ bytesMax }).open({ address: 'test', close: () => undefined });
}

/** A running test server. */
export interface EtcdMember {
  readonly address: string;
  close(): Promise<void>;
}

/** Starts a test server. `changed` overrides parts of the served member. */
export async function startEtcdMember(
  options: {
    readonly engine?: KvEngine;
    readonly random?: Random;
    readonly changed?: Partial<ServedMember>;
    readonly tapsOf?: (store: ServedMember['store']) => ServedMember['taps'];
    readonly heldBytesMax?: number;
    readonly security?: WsNetworkOptions['security'];
  } = {},
): Promise<EtcdMember> {
  const clock = new RealClock();
  const { engine = new MemoryEngine(), changed = {}, security } = options;
  const random = options.random ?? new SeededRandom('etcd');
  const local = await openLocalStore({ engine, clock, random, ...SERVED });
  const { membership } = local.kv;
  const memberList = async (): Promise<MemberList> => {
    const list = await membership.memberList();
    const { address } = listener;
    return { ...list, members: list.members.map((each) => ({ ...each, name: 'served', address })) };
  };
  const member: ServedMember = {
    store: local.kv,
    ...SERVED,
    health: { hasLeader: () => true, onChange: () => () => undefined },
    knowsLeader: () => true,
    mayServe: () => true,
    term: () => 2,
    quotaBytes: 2 * 1024 ** 3,
    scheme: 'http',
    membership: { ...membership, memberList },
    snapshotFile: someSnapshot,
    pages: () => Promise.resolve(undefined),
    memory: new ClientMemory({ bytesMax: options.heldBytesMax, clock }),
    clock,
    random,
    credentials: realCredentials(4),
    taps: options.tapsOf?.(local.kv),
    ...changed,
  };
  const server = new EtcdServer(member);
  const network = new WsNetwork({ security: security ?? { kind: 'plaintext' }, web: server });
  const listener = await network.listen('127.0.0.1:0', () => undefined);
  return {
    address: listener.address,
    close: async () => {
      await server.close();
      await listener.close();
      await local.close();
    },
  };
}

/** Starts a server and a connected caller, and closes both at the test's teardown. */
export async function withEtcd(
  t: Test,
  changed: Partial<ServedMember> = {},
  heldBytesMax?: number,
): Promise<{ readonly caller: EtcdCaller; readonly address: string }> {
  const member = await startEtcdMember({
    changed,
    ...(heldBytesMax !== undefined && { heldBytesMax }),
  });
  const caller = new EtcdCaller(member.address);
  t.teardown(async () => {
    caller.close();
    await member.close();
  });
  return { caller, address: member.address };
}

/** A dummy snapshot, of a length that etcd clients accept. */
async function* someSnapshot(): ReturnType<ServedMember['snapshotFile']> {
  await Promise.resolve();
  yield { blob: new Uint8Array(512), remainingBytes: 32 };
  yield { blob: new Uint8Array(32).fill(1), remainingBytes: 0 };
}

/** Calls methods of the API. */
export class EtcdCaller {
  readonly #client: Client;

  constructor(address: string, identity: ChannelCredentials = credentials.createInsecure()) {
    this.#client = new Client(address, identity, { 'grpc.max_receive_message_length': -1 });
  }

  /** Makes a unary call. */
  ask<Request extends object, Response extends object>(
    method: Method<'unary', Request, Response>,
    request: Given<Request>,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        method.path,
        (message: Given<Request>) => Buffer.from(method.request.encode(message)),
        (bytes) => method.response.decode(bytes),
        request,
        metadataOf(headers),
        (error, answer) => (error === null ? resolve(answer as Response) : reject(error)),
      );
    });
  }

  /** Opens a bidirectional or server stream. */
  open<Request extends object, Response extends object>(
    method: Method<Exclude<MethodKind, 'unary'>, Request, Response>,
    headers: Readonly<Record<string, string>> = {},
  ): ClientDuplexStream<Given<Request>, Response> {
    return this.#client.makeBidiStreamRequest(
      method.path,
      (message: Given<Request>) => Buffer.from(method.request.encode(message)),
      (bytes) => method.response.decode(bytes),
      metadataOf(headers),
    );
  }

  close(): void {
    this.#client.close();
  }
}

function metadataOf(headers: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}
