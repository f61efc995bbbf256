/**
 * The store, restricted to a caller's permissions while authentication is enabled. The etcd API and
 * the native protocol both use it. Reads are authorized before and after, because a permission may
 * be revoked meanwhile. Commands are authorized before they are proposed, and again at apply (S51).
 *
 * A lagging member may not know a user or permission yet, so it catches up before it rejects.
 */
import type { Alarm } from '../../alarm';
import { ANONYMOUS, authRefused } from '../../auth';
import type { AuthChange, AuthRefusal, AuthTable } from '../../auth';
import { mayTxn, optimisticDeleteTxn, optimisticPutTxn } from '../../command';
import { isStoreError, type StoreError } from '../../errors';
import type {
  CountResult,
  GetResult,
  KeyRange,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from '../../kv';
import type { MemberStatus, TransferResult } from '../../member-status';
import type { MemberList, Membership } from '../../membership';
import { isReadOnly, type OnPart } from '../../mvcc';
import type { RetainedHistory } from '../../retained';
import type { SizesPage, SizesRequest } from '../../version-size';
import type { Session, WriteAttempt } from '../../write-id';
import type { SnapshotReading, SnapshotRequest } from '../server/served-snapshot';
import type {
  LeasedAttempt,
  LeaseKeysOptions,
  ServedLeases,
  ServedStore,
  TxnAttempt,
} from '../server/watch-source';
import { callerOf, type Identity } from './identity';
import { lastingReader, type LastingCheck } from './lasting-reader';
import { anyCaller, anyUser, reading, refusalOf, rootAlone, type Need } from './needs';
import { UserLeases } from './user-leases';
import type { Traced } from '../../load/request-trace';

/** Proposes a command with an attempt that names its caller. */
type Give<T> = (attempt: WriteAttempt) => Promise<T>;

/** The store's operations, each authorized for one caller. */
export class UserStore {
  readonly #store: ServedStore;
  readonly #identity: Identity;

  constructor(store: ServedStore, identity: Identity) {
    this.#store = store;
    this.#identity = identity;
  }

  /** Any user may list the members, and only root may change them. */
  get membership(): Membership {
    const { membership } = this.#store;
    return {
      memberList: () => this.#read(anyUser, () => membership.memberList()),
      memberAdd: (member) => this.#confirmRootIfLeader().then(() => membership.memberAdd(member)),
      memberPromote: (id) => this.#confirmRootIfLeader().then(() => membership.memberPromote(id)),
      memberRemove: (id) => this.#confirmRootIfLeader().then(() => membership.memberRemove(id)),
      memberMove: (id, to) => this.confirmRoot().then(() => membership.memberMove(id, to)),
    };
  }

  get(key: Uint8Array, options?: ReadOptions & Traced): Promise<GetResult> {
    return this.#read(reading({ key }), () => this.#store.get(key, options));
  }

  /**
   * Lists a range. Parts leave before the check after the read, so each is authorized by itself.
   */
  async list(
    ...[range, options]: Parameters<ServedStore['list']>
  ): ReturnType<ServedStore['list']> {
    const need = reading(range);
    const { onPart, ...whole } = options ?? {};
    if (onPart === undefined) return this.#read(need, () => this.#store.list(range, whole));
    const parts = { isWithheld: false };
    const guarded: OnPart = (part) => {
      parts.isWithheld ||= this.#refusedTo(need) !== undefined;
      if (!parts.isWithheld) onPart(part);
    };
    const all = await this.#read(need, () =>
      this.#store.list(range, { ...whole, onPart: guarded }),
    );
    return parts.isWithheld ? this.list(range, options) : all;
  }

  count(range: KeyRange, options?: ReadOptions & Traced): Promise<CountResult> {
    return this.#read(reading(range), () => this.#store.count(range, options));
  }

  sizes(request: SizesRequest): Promise<SizesPage> {
    return this.#read(reading(request.range), () => this.#store.sizes(request));
  }

  /** The permissions of now apply, and below the compact revision also those of that time. */
  get retained(): RetainedHistory {
    const { retained } = this.#store;
    const reader = (): string | undefined => (this.isRoot() ? undefined : this.#userName());
    return {
      reach: () => this.#read(anyUser, () => retained.reach()),
      list: (request) => this.#read(reading(request.range), () => retained.list(request, reader)),
      events: (request) =>
        this.#read(reading(request.range), () => retained.events(request, reader)),
      leaseGrants: (leaseIds) => this.#read(anyUser, () => retained.leaseGrants(leaseIds)),
      erase: () => this.requireRoot().then(() => retained.erase()),
    };
  }

  currentRevision(): Promise<Revision> {
    return this.#read(anyUser, () => this.#store.currentRevision());
  }

  /** Only root may exceed the quota. */
  optimisticPut(...put: Parameters<ServedStore['optimisticPut']>): Promise<OptimisticResult> {
    const [key, value, expected, given = {}] = put;
    const need: Need = (rights) => mayTxn(rights, optimisticPutTxn(key, value, expected));
    const give = (named: typeof given): Promise<OptimisticResult> => {
      const isDenied = named.quotaExemption && this.#refusedTo(rootAlone);
      const options = isDenied ? { ...named, quotaExemption: undefined } : named;
      return this.#store.optimisticPut(key, value, expected, options);
    };
    return this.#command(need, give, given);
  }

  optimisticDelete(
    key: Uint8Array,
    expected: Revision,
    attempt?: WriteAttempt,
  ): Promise<OptimisticResult> {
    const need: Need = (rights) => mayTxn(rights, optimisticDeleteTxn(key, expected));
    return this.#command(
      need,
      (named) => this.#store.optimisticDelete(key, expected, named),
      attempt,
    );
  }

  txn(txn: Txn, attempt?: TxnAttempt): Promise<TxnResult> {
    const need: Need = (rights) => mayTxn(rights, txn);
    if (isReadOnly(txn)) return this.#read(need, () => this.#store.txn(txn, attempt));
    return this.#command(need, (named) => this.#store.txn(txn, named), attempt);
  }

  compact(revision: Revision, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }> {
    return this.#command(rootAlone, (named) => this.#store.compact(revision, named), attempt);
  }

  /** Opens a session for any user. It is proposed without one: apply would admit only root. */
  async openSession(): Promise<Session> {
    await this.auth(anyUser);
    return this.#store.openSession();
  }

  grantLease(ttlSeconds: number, options?: LeasedAttempt): Promise<LeaseGrant> {
    return this.#command(anyUser, (named) => this.#store.grantLease(ttlSeconds, named), options);
  }

  /** Authorized before proposing too, because renewals wait even for a revoke that will fail. */
  async revokeLease(
    leaseId: string,
    attempt?: WriteAttempt,
  ): Promise<{ readonly revision: Revision }> {
    if (this.#store.auth().isEnabled) await this.#leases().authorize('writable', [leaseId]);
    return this.#command(anyUser, (named) => this.#store.revokeLease(leaseId, named), attempt);
  }

  /** The lease calls that fail on a follower, instead of being forwarded. */
  get atLeader(): ServedLeases {
    return this.#leases(this.#store.atLeader);
  }

  keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    return this.#leases().keepAliveLease(leaseId);
  }

  leaseTimeToLive(leaseId: string, options?: LeaseKeysOptions): Promise<LeaseTimeToLive> {
    return this.#leases().leaseTimeToLive(leaseId, options);
  }

  leaseList(): Promise<LeaseList> {
    return this.#leases().leaseList();
  }

  status(): Promise<MemberStatus> {
    return this.#read(anyUser, () => this.#store.status());
  }

  async setAlarm(alarm: Alarm, isRaised: boolean): Promise<void> {
    await this.#command(rootAlone, (named) => this.#store.setAlarm(alarm, isRaised, named));
  }

  async transferLeadership(targetId: string | undefined): Promise<TransferResult> {
    const { memberId, leaderId, term } = await this.#confirmRootIfLeader();
    if (leaderId !== memberId) return { reason: 'notLeader', leaderId, term };
    return this.#store.transferLeadership(targetId);
  }

  async openSnapshot(request: SnapshotRequest): Promise<SnapshotReading> {
    let opened: SnapshotReading | undefined;
    const open = async (): Promise<SnapshotReading> =>
      (opened = await this.#store.openSnapshot(request));
    return this.#read(rootAlone, open).catch((error: unknown) => {
      opened?.close();
      throw error;
    });
  }

  changeAuth(change: AuthChange): Promise<{ readonly revision: Revision }> {
    return this.#command(rootAlone, (named) => this.#store.changeAuth(change, named));
  }

  /** Reads the auth table linearizably, for callers that `need` admits; by default only root. */
  async auth(need = rootAlone): Promise<AuthTable> {
    await this.#store.currentRevision();
    await this.#admit(need);
    return this.#store.auth();
  }

  /** Reads the auth table for any caller: clients that sign tokens need the auth revision. */
  authForAll(): Promise<AuthTable> {
    return this.auth(anyCaller);
  }

  /**
   * Rejects every caller but root, by the cluster's current table. For what apply does not check:
   * a member that lags or joins would take authentication for disabled, and act as a trusted peer.
   */
  async confirmRoot(): Promise<void> {
    await this.auth();
  }

  /** Rejects every caller but root, as far as this member knows. For what stays on this member. */
  requireRoot(): Promise<void> {
    return this.#admit(rootAlone);
  }

  /** Rejects every caller but root by this member's table, without asking a leader first. */
  async requireRootLocally(): Promise<void> {
    if (this.#refusedTo(rootAlone) !== undefined) await this.#identity.verify?.();
    const refused = this.#refusedTo(rootAlone);
    if (refused !== undefined) throw this.#error(refused);
  }

  /** Rejects anonymous and unknown callers. */
  requireUser(): Promise<void> {
    return this.#admit(anyUser);
  }

  /** Whether the caller is a user, as far as this member knows. */
  isUser(): boolean {
    return this.#refusedTo(anyUser) === undefined;
  }

  /** Whether the caller has full access, as far as this member knows. */
  isRoot(): boolean {
    return this.#refusedTo(rootAlone) === undefined;
  }

  /** Whether the caller may read a range, as far as this member knows. */
  mayRead(range: KeyRange): boolean {
    return this.#refusedTo(reading(range)) === undefined;
  }

  /** Whether a revision's previous values are compacted, and older than the permission (S71). */
  hidesPrevious(range: KeyRange, revision: Revision): boolean {
    if (revision !== this.#store.compactRevision() || this.isRoot()) return false;
    return this.#store.readableSince(this.#userName(), range) >= revision;
  }

  /** Whether the caller may write a key, as far as this member knows. */
  mayWrite(key: Uint8Array): boolean {
    return this.#refusedTo((rights) => rights.mayWrite({ key })) === undefined;
  }

  /** Rejects a caller that may not read the range. */
  requireReading(range: KeyRange): Promise<void> {
    return this.#admit(reading(range));
  }

  /** Checks the credentials before they are needed; undefined if that takes no time. */
  verify(): Promise<void> | undefined {
    return this.#identity.verify?.();
  }

  /** For long-lived reads: returns a check that the caller may still read the range. */
  lastingReader(range: KeyRange): LastingCheck {
    return lastingReader(this.#store, this.#identity, range);
  }

  /** Fails once the read permission or the login has ended. */
  async *watch(
    range: KeyRange,
    options: WatchOptions,
    source: Pick<ServedStore, 'watch'> = this.#store,
  ): AsyncIterable<WatchBatch> {
    await this.requireReading(range);
    const check = this.lastingReader(range);
    for await (const batch of source.watch(range, options)) {
      const refused = check();
      if (refused !== undefined) throw this.#error(refused);
      yield batch;
    }
  }

  /** For what only a leader does. Any other member says so at once, also without a quorum. */
  async #confirmRootIfLeader(): Promise<MemberList> {
    await this.requireRoot();
    const list = await this.#store.membership.memberList();
    if (list.leaderId === list.memberId) await this.confirmRoot();
    return list;
  }

  #leases(clocks: ServedLeases = this.#store): UserLeases {
    return new UserLeases(this.#store, clocks, (need) =>
      this.#admit((rights) => rights.isRoot || need(rights)),
    );
  }

  #read<T>(need: Need, read: () => Promise<T>): Promise<T> {
    const result = this.#refusedTo(need) === undefined ? read() : this.#catchUp(need).then(read);
    return result.then((answer) =>
      this.#refusedTo(need) === undefined ? answer : this.#catchUp(need).then(() => answer),
    );
  }

  /** Not `async`, which would add a promise to every write, although most stores have no users. */
  #command<T>(need: Need, give: Give<T>, attempt?: WriteAttempt): Promise<T> {
    if (!this.#store.auth().isEnabled) return give({ ...attempt, caller: ANONYMOUS });
    return this.#commandOfUser(need, give, attempt);
  }

  /**
   * If users or roles change before the command is applied, it has no effect. This then authorizes
   * the caller again and retries, whereas etcd leaves that to the client. A write with an id keeps
   * its first result, so its client must retry under another.
   */
  async #commandOfUser<T>(need: Need, give: Give<T>, attempt?: WriteAttempt): Promise<T> {
    // Apply checks an administrator's roles, but not whether its password has changed.
    if (need === rootAlone) await this.#store.currentRevision();
    for (;;) {
      // Nothing is awaited between the last check and naming the caller.
      while (this.#refusedTo(need) !== undefined) await this.#catchUp(need);
      try {
        return await give({ ...attempt, caller: callerOf(this.#identity, this.#store.auth()) });
      } catch (error) {
        const isOld = isStoreError(error) && error.details['reason'] === 'authRevisionOld';
        if (!isOld || attempt?.writeId !== undefined) throw error;
      }
    }
  }

  async #admit(need: Need): Promise<void> {
    if (this.#refusedTo(need) !== undefined) await this.#catchUp(need);
  }

  /** Authorizes the caller, and catches up before a denial. Checking a password needs no leader. */
  async #catchUp(need: Need): Promise<void> {
    await this.#identity.verify?.();
    if (this.#refusedTo(need) === undefined) return;
    await this.#store.currentRevision();
    await this.#identity.verify?.();
    const refused = this.#refusedTo(need);
    if (refused !== undefined) throw this.#error(refused);
  }

  /** Why the caller is rejected, by this member's local state. */
  #refusedTo(need: Need): AuthRefusal | undefined {
    return refusalOf(this.#store.auth(), this.#identity, need);
  }

  #error(reason: AuthRefusal): StoreError {
    const user = this.#userName();
    return authRefused(reason, user === '' ? 'the store requires a login' : `user "${user}"`);
  }

  /** Empty for a caller that is no user. */
  #userName(): string {
    const caller = this.#identity.identify(this.#store.auth());
    return typeof caller === 'string' ? '' : caller.user;
  }
}
