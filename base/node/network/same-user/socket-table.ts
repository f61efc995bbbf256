/** The system's list of TCP sockets, which says who owns the other end of a local connection. */
import { formatAddress, plainIp, type HostPort } from '../address';

/** A user ID, or why a socket has none: no process holds it yet, or none does any more. */
export type SocketOwner = number | 'unaccepted' | 'closed';

/** The owners of sockets, by {@link socketName}. */
export type SocketOwners = ReadonlyMap<string, SocketOwner>;

/** One platform's way to list sockets. */
export interface SocketTable {
  /** Rejects with the cause if the table cannot tell the sockets of `uid` from all others. */
  requireUsable(uid: number): Promise<void>;
  /** Reads the table once. It may miss a socket while others open and close. */
  find(names: ReadonlySet<string>): Promise<SocketOwners>;
}

/** Names one end of a connection. An IPv4 address has the same name on a dual-stack socket. */
export function socketName(local: HostPort, remote: HostPort): string {
  const format = ({ host, port }: HostPort): string => formatAddress({ host: plainIp(host), port });
  return `${format(local)}->${format(remote)}`;
}

/** Reads a table once at a time, for all who have asked meanwhile, because it can be very long. */
export class OwnerLookups {
  readonly #table: Pick<SocketTable, 'find'>;
  #waiting:
    | { readonly names: Set<string>; readonly owners: PromiseWithResolvers<SocketOwners> }
    | undefined;
  #isReading = false;

  constructor(table: Pick<SocketTable, 'find'>) {
    this.#table = table;
  }

  /** Uses only a read that begins after the call: an earlier one may show a port's last owner. */
  async ownerOf(name: string): Promise<SocketOwner | undefined> {
    this.#waiting ??= { names: new Set(), owners: Promise.withResolvers() };
    const { names, owners } = this.#waiting;
    names.add(name);
    if (!this.#isReading) void this.#read();
    return (await owners.promise).get(name);
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    while (this.#waiting !== undefined) {
      const { names, owners } = this.#waiting;
      this.#waiting = undefined;
      await this.#table.find(names).then(owners.resolve, owners.reject);
    }
    this.#isReading = false;
  }
}
