/**
 * Serves etcd's API on a replica, over gRPC and as JSON. The listener hands connections over, and
 * requests go to the replica's own store like those of any other client.
 */
import type { Socket } from 'node:net';
import { hasCode } from '../../base/error';
import type { WebPages } from '../../base/pages/pages';
import { Access } from './access';
import { authCalls } from './services/auth-calls';
import { clusterCalls } from './services/cluster-calls';
import { electionCalls, lockCalls } from './services/concurrency-calls';
import { Gateway } from './gateway/gateway';
import { GrpcServer, Http1Clients } from './grpc';
import { healthCalls } from './services/health-calls';
import { kvCalls } from './services/kv-calls';
import { leaseCalls } from './services/lease-calls';
import { maintenanceCalls } from './services/maintenance-calls';
import { peerPages, versionPage } from './peer-pages';
import { refusal, toGrpcError } from './refusals';
import { withLeaderCheck } from './require-leader';
import { withStateCheck } from './require-state';
import { messageBytesMaxOf, type ServedMember } from './served-member';
import { watchCalls } from './services/watch-calls';
import { withTraces } from './traced-calls';

const STOP_GRACE_MS = 1_000;

/** The etcd API server of one member. */
export class EtcdServer {
  /** What the member's peer ports show. */
  readonly peerPages: WebPages;
  readonly #grpc: GrpcServer;
  readonly #gateway: Gateway;
  readonly #http1: Http1Clients;

  constructor(member: ServedMember) {
    const access = new Access(member);
    const implementations = [
      ...kvCalls(member, access),
      ...watchCalls(member, access),
      ...leaseCalls(member, access),
      ...clusterCalls(member, access),
      ...maintenanceCalls(member, access),
      ...authCalls(member, access),
      ...lockCalls(member, access),
      ...electionCalls(member, access),
      ...healthCalls(),
    ].map((each) => withStateCheck(member, withLeaderCheck(member, each)));
    const { clock, load, memory } = member;
    const meterCall = load ? withTraces(load, member.meterCall) : member.meterCall;
    const messageBytesMax = messageBytesMaxOf(member);
    this.peerPages = peerPages(member);
    this.#http1 = new Http1Clients(memory);
    this.#gateway = new Gateway({
      clock,
      implementations,
      // Base64 encodes three bytes as four.
      bodyBytesMax: 2 * messageBytesMax,
      meterCall,
      pages: webPages(member),
    });
    this.#grpc = new GrpcServer({
      clock,
      implementations,
      toGrpcError,
      isOverload: (error) => hasCode(error, 'STORE_OVERLOADED'),
      messageBytesMax,
      memory,
      meterCall,
      onRequest: (exchange) => this.#gateway.serve(exchange),
    });
  }

  /** Takes over a connection whose client speaks HTTP/2. */
  onHttp2(socket: Socket): void {
    this.#grpc.accept(socket);
  }

  /** Serves an HTTP/1.1 request. */
  onRequest(...exchange: Parameters<Http1Clients['exchangeOf']>): void {
    this.#gateway.serve(this.#http1.exchangeOf(...exchange));
  }

  /** Lets unary calls finish, ends streams with "server stopped", and closes the connections. */
  close(): Promise<void> {
    return this.#grpc.close(STOP_GRACE_MS, refusal('stopped'));
  }
}

/** Serves etcd's `/version`, and passes other paths to the member's own pages. */
function webPages(member: ServedMember): WebPages {
  return (path, query, method) =>
    path === '/version' ? Promise.resolve(versionPage(method)) : member.pages(path, query, method);
}
