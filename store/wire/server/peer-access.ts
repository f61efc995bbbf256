/**
 * Tells a member's calls from those of any other program that reaches the same port (S51). A
 * member proves itself by its certificate, or else by a signed login. The exceptions are for
 * members that can do neither: those that join, rebuild their state, or run an older release.
 */
import { MEMBER_LOGIN, type MemberKeys } from '../access/member-keys';
import type { ClientBody, Login } from '../messages';
import { isPeerCall, type LinkOrigin } from './link-origin';

/** What a server knows of the other members. */
export interface KnownMembers {
  readonly keys: MemberKeys;
  /** Whether a connected member may be of a release that sends no login. */
  hasOldMember(): boolean;
  /** Asks the members themselves, at their addresses. */
  isAnyRebuilding(): Promise<boolean>;
}

/** What a member without data asks. etcd's peer port lists the members for any caller too. */
const DISCOVERY: readonly ClientBody['kind'][] = ['status', 'memberList', 'currentRevision'];
const MEMBER_CHANGES: readonly ClientBody['kind'][] = [
  'memberAdd',
  'memberPromote',
  'memberRemove',
  'memberMove',
];

/** What one connection may do as a member. */
export class PeerAccess {
  readonly #origin: LinkOrigin;
  readonly #members: KnownMembers | undefined;
  #login: Login | undefined;
  #isProven: boolean;

  constructor(origin: LinkOrigin, members: KnownMembers | undefined) {
    this.#origin = origin;
    this.#members = members;
    this.#isProven = origin.isCertifiedPeer === true;
  }

  logIn(login: Login): void {
    this.#login = login;
  }

  /** Whether the request is served without regard to users and roles. */
  admits(body: ClientBody): boolean {
    const { mayBePeer, mayBeClient } = this.#origin;
    if (!mayBePeer) return false;
    // The rebuild of an older release may not ask for the sessions.
    if (!isPeerCall(body) && body.kind !== 'openSnapshot') return false;
    if (this.#isMember()) return true;
    if (!mayBeClient) return DISCOVERY.includes(body.kind);
    // The program around a member of `openStore` joins and changes members, and has no password.
    return this.#login?.isMember === true && [...DISCOVERY, ...MEMBER_CHANGES].includes(body.kind);
  }

  /** Whether a request may be a member's whose handshake is still to come, as after a restart. */
  isUndecided(body: ClientBody): boolean {
    if (!this.#origin.mayBePeer || this.#login?.isMember !== true || !isPeerCall(body))
      return false;
    return !this.admits(body) && this.#members?.keys.hasUnknownPeer === true;
  }

  /** A member that rebuilds its state sends no login, and has made no handshake. */
  async mayBeRebuilding(): Promise<boolean> {
    if (!this.#origin.mayBePeer || this.#login !== undefined) return false;
    return (await this.#members?.isAnyRebuilding()) === true;
  }

  #isMember(): boolean {
    if (this.#isProven || this.#members === undefined) return this.#isProven;
    const { keys } = this.#members;
    if (this.#login === undefined) return keys.hasKeylessPeer && this.#members.hasOldMember();
    if (!this.#login.isMember) return false;
    this.#isProven = keys.isSigned(MEMBER_LOGIN, this.#login.password);
    return this.#isProven || keys.hasKeylessPeer;
  }
}
