/**
 * Tells a member's calls from those of any other program that reaches the same port (S51). A
 * member proves itself by its certificate, or else by a signed login. The exceptions are for
 * members that can do neither: those that join, or rebuild their state.
 */
import { MEMBER_LOGIN, type MemberKeys } from '../access/member-keys';
import type { ClientBody, Login } from '../messages';
import { isPeerCall, type LinkOrigin } from './link-origin';

/** What a server knows of the other members. */
export interface KnownMembers {
  readonly keys: MemberKeys;
  /** Whether there may be an `auth enable` that this member has yet to apply. */
  readonly isBehindAuthentication: () => boolean;
  /**
   * Asks the members, at their addresses, whether one rebuilds its state and logs in with this
   * password.
   */
  isRebuilder(password: string): Promise<boolean>;
}

/** What a member without data asks. etcd's peer port lists the members for any caller too. */
const DISCOVERY: readonly ClientBody['kind'][] = ['status', 'memberList', 'currentRevision'];

/** What one connection may do as a member. */
export class PeerAccess {
  readonly #origin: LinkOrigin;
  readonly #members: KnownMembers | undefined;
  #login: Login | undefined;
  #isSigned = false;

  constructor(origin: LinkOrigin, members: KnownMembers | undefined) {
    this.#origin = origin;
    this.#members = members;
  }

  logIn(login: Login): void {
    this.#login = login;
  }

  /** Whether the request is served without regard to users and roles. */
  admits(body: ClientBody): boolean {
    const { mayBePeer, mayBeClient } = this.#origin;
    if (!mayBePeer || !isPeerCall(body)) return false;
    if (this.#isMember()) return true;
    return (!mayBeClient || this.#login?.isMember === true) && DISCOVERY.includes(body.kind);
  }

  /** Whether a request may be a member's whose handshake is still to come, as after a restart. */
  isUndecided(body: ClientBody): boolean {
    if (!this.#origin.mayBePeer || this.#login?.isMember !== true) return false;
    // A rebuild has no handshake to wait for.
    if (body.kind === 'openSnapshot' || body.kind === 'readSnapshot') return false;
    return isPeerCall(body) && !this.admits(body);
  }

  /** A member that rebuilds its state has made no handshake, so it is called back. */
  async isRebuilder(body: ClientBody): Promise<boolean> {
    if (!this.#origin.mayBePeer || !isPeerCall(body) || this.#login?.isMember !== true)
      return false;
    return (await this.#members?.isRebuilder(this.#login.password)) === true;
  }

  #isMember(): boolean {
    if (this.#origin.isCertifiedPeer === true) return true;
    if (this.#members === undefined || this.#login?.isMember !== true) return false;
    const { keys } = this.#members;
    const { password } = this.#login;
    this.#isSigned ||= keys.isSigned(MEMBER_LOGIN, password);
    return this.#isSigned && keys.isCurrent(password);
  }
}
