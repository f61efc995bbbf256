/** Traces the requests of one native connection, and serves it the member's load. */
import type { Link } from '../../../base/ports/network';
import type { Operation, Txn } from '../../kv';
import type { LoadMonitor } from '../../load/load-monitor';
import { firstRange, RequestTrace, type Client } from '../../load/request-trace';
import { clientAddressOf } from '../../membership';
import type { ClientBody, ServerBody } from '../messages';
import type { ConnectionAccess } from './connection-access';
import { forScheme, type LinkOrigin } from './link-origin';

/** A connection's side of the {@link LoadMonitor}. */
export class ConnectionLoad {
  readonly #monitor: LoadMonitor;
  readonly #access: ConnectionAccess;
  readonly #client: Client;

  constructor(monitor: LoadMonitor, link: Link, access: ConnectionAccess) {
    this.#monitor = monitor;
    this.#access = access;
    // API servers, backups and commands share one certificate.
    const names = [link.commonName, link.program && `(${link.program})`];
    this.#client = { address: link.remoteAddress, user: names.filter(Boolean).join(' ') };
    access.onUser = (user) => (this.#client.user = user);
  }

  /** Marks the start and the end of reading a frame. */
  inFrame(isReading: boolean): void {
    this.#monitor.frameMs = isReading ? this.#monitor.nowMs() : undefined;
  }

  /** `keelson top` does not count itself. */
  begin(body: ClientBody): RequestTrace | undefined {
    if (body.kind === 'load') return undefined;
    const trace = new RequestTrace(this.#monitor, this.#client, body.kind);
    if (body.kind === 'get' || body.kind === 'optimisticPut' || body.kind === 'optimisticDelete') {
      trace.range = body;
      trace.bytesIn = body.key.length + (body.kind === 'optimisticPut' ? body.value.length : 0);
    } else if (body.kind === 'txn') {
      trace.range = firstRange(body.txn);
      trace.bytesIn = putBytes(body.txn);
    } else if ('range' in body) trace.range = body.range;
    return trace;
  }

  /** The report names other users and their keys, so it is only for root. */
  async report(origin: LinkOrigin): Promise<ServerBody> {
    await this.#access.requireRootLocally();
    const list = await this.#access.storeFor({ kind: 'load' }).membership.memberList();
    const members = forScheme(list, origin).members.map((member) => ({
      ...member,
      address: clientAddressOf(member),
    }));
    return { kind: 'load', members, ...this.#monitor.report() };
  }
}

function putBytes({ success, failure }: Txn): number {
  return success.reduce(addPutBytes, 0) + failure.reduce(addPutBytes, 0);
}

function addPutBytes(sum: number, operation: Operation): number {
  if (operation.kind === 'put') return sum + operation.key.length + operation.value.length;
  return sum + (operation.kind === 'txn' ? putBytes(operation.txn) : 0);
}
