/**
 * Decides which store serves each request of a native connection. A client gets a `UserStore`,
 * which authorizes every call, so a request that is added later cannot be open by accident.
 * Only the store's own client, and members for what they ask each other, get the store itself.
 */
import { hasCode } from '../../../base/error';
import type { Credentials } from '../../../base/ports/credentials';
import { authRefused } from '../../auth';
import type { StoreError } from '../../errors';
import type { MemberList } from '../../membership';
import type { WriteAttempt } from '../../write-id';
import { byCertificate, type CertificateRule, type Identified } from '../access/identity';
import { PasswordLogin } from '../access/password-login';
import type { Passwords } from '../access/passwords';
import { UserStore } from '../access/user-store';
import type { ClientBody, Login, ServerBody } from '../messages';
import type { LinkOrigin } from './link-origin';
import {
  notAdded,
  notConnected,
  PeerAccess,
  type KnownMembers,
  type Outsiders,
} from './peer-access';
import type { SnapshotSource } from './served-snapshot';
import { gapError, gapRefusal, type StateGate } from './state-gate';
import type { ServedStore } from './watch-source';

/** What requests may call. */
export type RequestStore = Pick<
  UserStore,
  | ('get' | 'list' | 'count' | 'sizes' | 'currentRevision' | 'status' | 'openSnapshot')
  | ('optimisticPut' | 'optimisticDelete' | 'txn' | 'compact' | 'openSession')
  | ('grantLease' | 'revokeLease' | 'keepAliveLease' | 'leaseTimeToLive' | 'leaseList')
  | ('transferLeadership' | 'membership' | 'atLeader' | 'retained')
>;

/** The placeholder for a hidden log ID. It tells only that the member has started. */
const HIDDEN_LOG_ID = 'ffffffffffffffff';

/** What a server needs to authenticate its clients. */
export interface Authentication {
  readonly credentials: Credentials;
  readonly passwords: Passwords;
  readonly members: KnownMembers | undefined;
}

/** The identity of one connection. */
export class ConnectionAccess {
  /** Called with the user of a login, whenever its password is found right. */
  onUser: ((user: string) => void) | undefined;
  readonly #store: ServedStore;
  readonly #peer: PeerAccess;
  readonly #gate: StateGate | undefined;
  readonly #authentication: Authentication | undefined;
  readonly #holder: ReturnType<CertificateRule>;
  readonly #user: UserStore | undefined;
  #login: PasswordLogin | undefined;
  #name: string | undefined;
  #mask = { secret: '', bits: 0 };

  /** Without `authentication`, every client is trusted. */
  constructor(
    store: ServedStore,
    origin: LinkOrigin,
    authentication?: Authentication,
    gate?: StateGate,
  ) {
    this.#gate = gate;
    this.#store = store;
    const hasUsers = (): boolean =>
      store.auth().isEnabled || (this.#lacksUsers() && gate?.gap() !== 'unheard');
    this.#peer = new PeerAccess(origin, authentication?.members, hasUsers);
    this.#authentication = authentication;
    this.#holder = origin.holder;
    this.#name = typeof origin.holder === 'object' ? origin.holder.user : undefined;
    this.#user =
      authentication &&
      new UserStore(store, {
        identify: (auth): Identified =>
          this.#login?.identify(auth) ?? byCertificate(this.#holder, auth),
        verify: async () => {
          await this.#login?.verify(() => store.auth());
          const caller = this.#login?.identify(store.auth());
          if (typeof caller === 'object') this.onUser?.(caller.user);
        },
      });
  }

  /** Undefined for a client with full access. */
  get user(): UserStore | undefined {
    return this.#holder === 'trusted' && this.#login === undefined ? undefined : this.#user;
  }

  /** The user that has sent a password. */
  get loginName(): string | undefined {
    return this.#login && this.#name;
  }

  /** Takes the first message of a connection. A password counts for more than a certificate. */
  logIn(login: Login): void {
    this.#peer.logIn(login);
    if (login.user === '' || this.#authentication === undefined) return;
    this.#login = new PasswordLogin(login, this.#authentication.passwords);
    this.#name = login.user;
  }

  storeFor(body: ClientBody): RequestStore {
    const { user } = this;
    return user === undefined || this.#peer.admits(body) ? this.#store : user;
  }

  /** Like {@link storeFor}, but also admits a member that rebuilds its state. */
  snapshotsFor(body: ClientBody): SnapshotSource {
    const store = this.storeFor(body);
    const lacksUsers = this.#lacksUsers();
    const isRestricted = this.#peer.isRestricted();
    const isOpen = store === this.#store || !(this.#store.auth().isEnabled || lacksUsers);
    if (isOpen && !isRestricted) return store;
    return {
      openSnapshot: async (request) => {
        if (await this.#peer.isRebuilder(body)) return this.#store.openSnapshot(request);
        if (isRestricted) throw notAdded();
        if (!lacksUsers) return store.openSnapshot(request);
        // A snapshot has the log IDs, so the member must catch up to know who may have it.
        return store.openSnapshot({ ...request, serializable: false }).catch((error: unknown) => {
          const gap = hasCode(error, 'RAFT_NO_LEADER') ? this.#gate?.gap() : undefined;
          throw gap === undefined ? error : gapError(gap);
        });
      },
    };
  }

  /** What adds and removes members for this caller, if not its store. */
  outsiders(body: ClientBody): Pick<Outsiders, 'memberAdd' | 'memberRemove'> | undefined {
    const outsiders = this.#peer.outsiders();
    const { user } = this;
    if (outsiders === undefined || user === undefined || this.#peer.admits(body)) return outsiders;
    return {
      memberAdd: (member) => user.confirmRoot().then(() => outsiders.memberAdd(member)),
      memberRemove: (id) => user.confirmRoot().then(() => outsiders.memberRemove(id)),
    };
  }

  /** Needs no quorum, unless this member has yet to learn of the users. */
  async requireRootLocally(): Promise<void> {
    await (this.#lacksUsers() ? this.user?.confirmRoot() : this.user?.requireRootLocally());
  }

  /** What admits the new member `memberId` to Raft. Only root gets it. */
  async ticket(memberId: string): Promise<string | undefined> {
    await this.user?.confirmRoot();
    return this.#authentication?.members?.keys.ticket(memberId, this.#store.auth());
  }

  /**
   * Hides the log IDs from all but root, since a peer is recognized by its own. Until a new
   * member has replayed the log up to its first contact, it may take any caller for root.
   */
  shownMembers(list: MemberList): MemberList {
    const own = list.members.find(({ memberId }) => memberId === list.memberId);
    const knowsUsers =
      this.#store.auth().isEnabled || (own?.logId !== undefined && !this.#lacksUsers());
    if (this.user === undefined || (knowsUsers && this.user.isRoot())) return list;
    const members = list.members.map((each) => ({ ...each, logId: each.logId && HIDDEN_LOG_ID }));
    return { ...list, members };
  }

  /**
   * Makes a client retry while the state is incomplete. So does a member that cannot be recognized
   * yet, since a denial would reach its client.
   */
  postponement(body: ClientBody): StoreError | undefined {
    const restriction = this.#peer.restrictionOf(body);
    if (restriction !== undefined) return restriction;
    const gap = this.#gate?.gap();
    if (gap !== undefined && !this.#peer.admits(body)) {
      return gapRefusal(gap, body, this.user === undefined);
    }
    if (!this.#peer.isUndecided(body) || !this.#store.auth().isEnabled) return undefined;
    return notConnected();
  }

  /** Turns the session token that a client sends into the stored one. */
  unmasked(attempt: WriteAttempt): WriteAttempt {
    const { writeId, isRepeat, timeoutMs } = attempt;
    if (writeId === undefined || this.#name === undefined) return attempt;
    return { writeId: { ...writeId, token: this.#masked(writeId.token) }, isRepeat, timeoutMs };
  }

  /** The response as this client gets it. */
  response(body: ServerBody): ServerBody {
    if (body.kind !== 'session') return body;
    return { ...body, session: { ...body.session, token: this.#masked(body.session.token) } };
  }

  /** The error as the client gets it. A write that `auth enable` overtook may be sent again. */
  failure(error: StoreError): StoreError {
    if (this.#name === undefined || error.details['reason'] !== 'userNameEmpty') return error;
    return authRefused('authRevisionOld', 'authentication was enabled');
  }

  /**
   * Binds sessions to their users without storing either: a user holds the token under a secret
   * mask of its own, so for any other user the same write id names no session.
   */
  #masked(token: number): number {
    const { isEnabled, tokenSecret: secret } = this.#store.auth();
    if (!isEnabled || this.#name === undefined || this.#authentication === undefined) return token;
    if (this.#mask.secret !== secret) {
      const signature = this.#authentication.credentials.sign(`session ${this.#name}`, secret);
      this.#mask = { secret, bits: Buffer.from(signature, 'base64url').readUInt32BE() };
    }
    return (token ^ this.#mask.bits) >>> 0;
  }

  /** Whether a peer may have authentication on, while this member would take anyone for root. */
  #lacksUsers(): boolean {
    return this.#authentication?.members?.isBehindAuthentication() === true;
  }
}
