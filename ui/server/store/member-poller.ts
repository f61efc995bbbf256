/** Polls members on their client ports. Connections stay open: a login costs a password hash. */
import type { Member, MemberSource } from '../../../apiserver/control';
import type { Clock } from '../../../base/ports/clock';
import { isStoreError } from '../../../store/errors';
import { clientAddressOf, type MemberInfo, type MemberList } from '../../../store/membership';
import { Questions, type EndpointStatus } from '../../../store/wire';
import { mostRecent } from '../../../setup/connect/current-members';
import { rejectDenied } from '../../../admin/status';
import { memberOf } from '../../../runtime/apiserver/store-members';
import type { StoreAccess } from '../../../setup/connect/store-access';

const ASKING = { silenceMs: 3000, subject: 'Status' };

/** Finds the other members through the endpoints, and remembers them while those are down. */
export class MemberPoller implements MemberSource {
  readonly storage = 'keelson';
  readonly #access: StoreAccess;
  readonly #clock: Clock;
  readonly #connections = new Map<string, Questions>();
  readonly #lists: MemberList[] = [];
  #known: readonly MemberInfo[] = [];
  #isClosed = false;
  #polling: Promise<readonly Member[]> | undefined;

  constructor(access: StoreAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
  }

  /** A connection takes one question at a time, so overlapping calls share a poll. */
  poll(): Promise<readonly Member[]> {
    return (this.#polling ??= this.#poll().finally(() => (this.#polling = undefined)));
  }

  async #poll(): Promise<readonly Member[]> {
    // Asked at the same moment, or the wait for a silent endpoint would look like another's lag.
    const addresses = new Set([...this.#access.endpoints, ...this.#connections.keys()]);
    const given = await Promise.all([...addresses].map((address) => this.#ask(address)));
    if (!given.some(({ reachable }) => reachable)) rejectDenied(given);
    this.#known = mostRecent(this.#lists.splice(0))?.members ?? this.#known;
    if (this.#known.length === 0) return given.map((each) => memberOf(each.address, each));
    const asked = new Map(given.map((each) => [each.address, Promise.resolve(each)]));
    const members = this.#known.map(async (member): Promise<Member> => {
      const name = member.name;
      const address = clientAddressOf(member);
      const isOwn = (it: EndpointStatus): boolean =>
        it.reachable && it.status.memberId === member.memberId;
      // Behind a tunnel or a socket, an endpoint differs from its member's address.
      const direct = given.find(isOwn);
      if (direct !== undefined) return memberOf(name, direct);
      if (address === '') return { name, address, reachable: false, reason: 'no client URL' };
      const asking = asked.getOrInsertComputed(address, () => this.#ask(address));
      const response = await asking;
      if (isOwn(response) || !response.reachable) return memberOf(name, response);
      return { name, address, reachable: false, reason: 'another member has this address' };
    });
    return (await Promise.all(members)).sort((a, b) => a.name.localeCompare(b.name));
  }

  close(): void {
    this.#isClosed = true;
    for (const questions of this.#connections.values()) questions.close('done');
  }

  async #ask(address: string): Promise<EndpointStatus> {
    if (this.#isClosed) return { address, reachable: false, reason: 'closed' };
    const { network } = this.#access;
    const options = { ...ASKING, network, clock: this.#clock, address };
    const questions = this.#connections.getOrInsertComputed(address, () => new Questions(options));
    try {
      const { status } = await questions.ask({ kind: 'status' }, 'status');
      const isOurs =
        this.#access.endpoints.includes(address) ||
        this.#known.some(({ memberId }) => memberId === status.memberId);
      if (isOurs && status.role !== 'rebuilding')
        this.#lists.push((await questions.ask({ kind: 'memberList' }, 'members')).list);
      return { address, reachable: true, status };
    } catch (error) {
      if (!isStoreError(error)) throw error;
      this.#connections.delete(address);
      const isDenied = error.code === 'STORE_AUTH_REFUSED';
      return { address, reachable: false, reason: error.message, ...(isDenied && { isDenied }) };
    }
  }
}
