/**
 * Tells a member's calls from those of any other program that reaches the same port (S51). A
 * member proves itself by its certificate, or else by a signed login. The exceptions are for
 * members that can do neither: those that join, or rebuild their state. On a separate peer port, a
 * certificate is proof only until a member has been removed, because that keeps its own (S89).
 * One from a CA that also signs clients is proof only while authentication is off.
 */
import { storeError, type StoreError } from '../../errors';
import type { Membership } from '../../membership';
import { MEMBER_LOGIN, type MemberKeys } from '../access/member-keys';
import type { ClientBody, Login } from '../messages';
import { isPeerCall, type LinkOrigin } from './link-origin';

/** Serves the programs that may be healing: they are no running members, and no clients. */
export interface Outsiders extends Pick<Membership, 'memberAdd' | 'memberRemove'> {
  /** Whether they may do nothing but heal a member, or rebuild its state. */
  readonly areRestricted: boolean;
}

/** What a server knows of the other members. */
export interface KnownMembers {
  readonly keys: MemberKeys;
  /** Absent unless removals are recorded, but cannot withdraw a certificate. */
  readonly outsiders?: Outsiders | undefined;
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

/** The refusal of an outsider. */
export function notAdded(): StoreError {
  return storeError(
    'STORE_MEMBER_REFUSED',
    'Request rejected: a member has been removed from this cluster, so none can add itself. ' +
      'Add this member with etcdctl member add. With openStore, open it once with "join: true" ' +
      'and without "selfHeal"',
  );
}

/** Makes a caller retry that claims to be a member. */
export function notConnected(): StoreError {
  return storeError('RAFT_NO_LEADER', 'Request rejected: the caller is no connected member');
}

/** What one connection may do as a member. */
export class PeerAccess {
  readonly #origin: LinkOrigin;
  readonly #members: KnownMembers | undefined;
  readonly #hasUsers: () => boolean;
  #login: Login | undefined;
  #isSigned = false;

  constructor(origin: LinkOrigin, members: KnownMembers | undefined, hasUsers: () => boolean) {
    this.#origin = origin;
    this.#members = members;
    this.#hasUsers = hasUsers;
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

  /** Whether the caller has nothing but a peer certificate, and that is no longer enough. */
  isRestricted(): boolean {
    if (this.#origin.isCertifiedPeer !== true) return false;
    return this.#members?.outsiders?.areRestricted === true && !this.#hasSigned();
  }

  /** Why a restricted caller gets no further. A snapshot is judged when it is opened. */
  restrictionOf(body: ClientBody): StoreError | undefined {
    if (!this.isRestricted() || DISCOVERY.includes(body.kind)) return undefined;
    if (body.kind === 'openSnapshot' || body.kind === 'readSnapshot') return undefined;
    // Its handshake may be still to come.
    if (this.#login?.isMember === true) return notConnected();
    return body.kind === 'memberAdd' || body.kind === 'memberRemove' ? undefined : notAdded();
  }

  /** What serves the caller's changes, if it may be healing. A member's come with a login. */
  outsiders(): Outsiders | undefined {
    if (this.#login?.isMember === true) return undefined;
    const mayBeHealing = !this.#origin.mayBeClient || this.#login?.isHealing === true;
    return mayBeHealing ? this.#members?.outsiders : undefined;
  }

  #isMember(): boolean {
    const { isCertifiedPeer = false, isPeerCaShared = false } = this.#origin;
    return (isCertifiedPeer && !(isPeerCaShared && this.#hasUsers())) || this.#hasSigned();
  }

  #hasSigned(): boolean {
    if (this.#members === undefined || this.#login?.isMember !== true) return false;
    const { keys } = this.#members;
    const { password } = this.#login;
    this.#isSigned ||= keys.isSigned(MEMBER_LOGIN, password);
    return this.#isSigned && keys.isCurrent(password);
  }
}
