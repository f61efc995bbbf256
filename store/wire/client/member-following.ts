/**
 * Decides whether a client may dial the addresses that the members advertise. One that was given a
 * proxy, a tunnel or a load balancer must keep to it, or a rule or a fault there would not apply.
 *
 *   none of its endpoints is advertised   it keeps to them, until a later list advertises one
 *   all are                               it follows, from then on
 *   some are                              it asks the others. One that responds as a member is a
 *                                         proxy. A silent one is taken for a former member, and is
 *                                         asked again with each list.
 */
import { hostsOf } from '../../../base/peer-address';
import { clientAddressOf, type MemberInfo, type MemberList } from '../../membership';
import type { ClientConnection } from './client-connection';

/** What the decision needs of its client. */
export interface FollowingHost {
  readonly endpoints: readonly string[];
  /** Undefined unless a member of the client's cluster responds there. */
  askMembers(address: string): Promise<MemberList | undefined>;
  setMembers(addresses: readonly string[], by: ClientConnection): void;
  /** Drops the members' addresses, and a connection to one. */
  forgetMembers(): void;
}

/** Passes on the members' addresses, if the client may dial them. */
export class MemberFollowing {
  readonly #host: FollowingHost;
  #state: 'undecided' | 'follows' | 'keeps';
  /** The endpoints that may be proxies or former members. */
  #doubtful: readonly string[] = [];
  #isAsking = false;
  #latest: readonly [MemberList, ClientConnection] | undefined;

  constructor(choice: boolean | 'ifDirect', host: FollowingHost) {
    this.#host = host;
    if (choice === 'ifDirect') this.#state = 'undecided';
    else this.#state = choice ? 'follows' : 'keeps';
  }

  get isFollowing(): boolean {
    return this.#state === 'follows';
  }

  get needsList(): boolean {
    return this.#state !== 'keeps';
  }

  /** A replica has sent its list. */
  see(list: MemberList, connection: ClientConnection): void {
    this.#latest = [list, connection];
    if (this.#isAsking) {
      this.#passOn();
      return;
    }
    if (this.#state === 'undecided') this.#decide(list, connection);
    if (this.#doubtful.length > 0) void this.#askDoubtful(list);
    this.#passOn();
  }

  #passOn(): void {
    if (this.#state !== 'follows' || this.#latest === undefined) return;
    const [list, connection] = this.#latest;
    const voters = list.members.filter(({ role }) => role === 'voter').map(clientAddressOf);
    const addresses = voters.filter((address) => address !== '');
    this.#host.setMembers(addresses, connection);
  }

  #decide(list: MemberList, { address }: ClientConnection): void {
    const { endpoints } = this.#host;
    const others = unadvertised(endpoints, list);
    if (others.length === endpoints.length) return;
    if (others.length === 0) this.#state = 'follows';
    else if (others.includes(address) && isFromMember(list, list)) this.#state = 'keeps';
    else this.#doubtful = others;
  }

  async #askDoubtful(list: MemberList): Promise<void> {
    this.#isAsking = true;
    // Bounded by the endpoints that the client was given.
    const responses = await Promise.all(this.#doubtful.map((each) => this.#host.askMembers(each)));
    this.#isAsking = false;
    const [latest = list] = this.#latest ?? [];
    // A new member may have taken the address of a former one.
    const others = unadvertised(this.#doubtful, latest);
    const hasProxy = hasProxyResponded(this.#doubtful, responses, latest);
    if (hasProxy && this.isFollowing) this.#host.forgetMembers();
    this.#state = hasProxy ? 'keeps' : 'follows';
    this.#doubtful = hasProxy ? [] : others;
    this.#passOn();
  }
}

/** The endpoints that are no member's own address. */
export function unadvertised(endpoints: readonly string[], list: MemberList): readonly string[] {
  const advertised = new Set(list.members.flatMap(addressesOf).flatMap(spellingsOf));
  return endpoints.filter((each) => !advertised.has(each.toLowerCase()));
}

/** Whether an unadvertised endpoint has responded as a member. `responses` are in their order. */
export function hasProxyResponded(
  endpoints: readonly string[],
  responses: readonly (MemberList | undefined)[],
  list: MemberList,
): boolean {
  const others = unadvertised(endpoints, list);
  return endpoints.some((each, i) => others.includes(each) && isFromMember(responses[i], list));
}

/** A member that has not announced its client URLs yet may be at the address that was asked. */
function isFromMember(response: MemberList | undefined, { members }: MemberList): boolean {
  const member = members.find(({ memberId }) => memberId === response?.memberId);
  return member !== undefined && addressesOf(member).length > 0;
}

function addressesOf({ address, clientUrls }: MemberInfo): readonly string[] {
  return (clientUrls ?? [address]).flatMap(hostsOf);
}

/** Any other name may be a load balancer's, whatever it resolves to now. */
function spellingsOf(address: string): readonly string[] {
  const lower = address.toLowerCase();
  const [, host, port] = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)$/.exec(lower) ?? [];
  if (host === undefined) return [lower];
  const aliases = host === 'localhost' ? ['127.0.0.1', '[::1]'] : ['localhost'];
  return [lower, ...aliases.map((alias) => `${alias}${port}`)];
}
