/**
 * Decides whether a client may dial the addresses that the members advertise. One that was given a
 * proxy, a tunnel or a load balancer must keep to it, or a rule or a fault there would not apply.
 *
 *   none of its endpoints is advertised   it keeps to them, until a later list advertises one
 *   all are                               it follows, from then on
 *   some are                              it asks the others. One that responds as a member is a
 *                                         proxy. A silent one is taken for a former member.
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
}

/** Passes on the members' addresses, if the client may dial them. */
export class MemberFollowing {
  readonly #host: FollowingHost;
  #state: 'undecided' | 'asking' | 'follows' | 'keeps';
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
    if (this.#state === 'undecided') this.#decide(list, connection);
    if (this.#state !== 'follows') return;
    const voters = list.members.filter(({ role }) => role === 'voter').map(clientAddressOf);
    const addresses = voters.filter((address) => address !== '');
    this.#host.setMembers(addresses, connection);
  }

  #decide(list: MemberList, { address }: ClientConnection): void {
    const { endpoints } = this.#host;
    const advertised = new Set(list.members.flatMap(addressesOf).flatMap(spellingsOf));
    const others = endpoints.filter((each) => !advertised.has(each.toLowerCase()));
    if (others.length === endpoints.length) return;
    if (others.length === 0) this.#state = 'follows';
    else if (others.includes(address) && isFromMember(list, list)) this.#state = 'keeps';
    else void this.#askOthers(others, list);
  }

  async #askOthers(others: readonly string[], list: MemberList): Promise<void> {
    this.#state = 'asking';
    // Bounded by the endpoints that the client was given.
    const responses = await Promise.all(others.map((each) => this.#host.askMembers(each)));
    this.#state = responses.some((each) => isFromMember(each, list)) ? 'keeps' : 'follows';
    if (this.#latest !== undefined) this.see(...this.#latest);
  }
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
