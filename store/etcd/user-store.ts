/**
 * The store, restricted to a caller's permissions while authentication is enabled. Reads are
 * authorized before and after, because a permission may be revoked meanwhile. Commands are
 * authorized before they are proposed, and again at apply (S51).
 *
 * A lagging member may not know a user or permission yet, so it catches up before it rejects.
 */
import type { Alarm } from '../alarm';
import {
  ANONYMOUS,
  refusedAsAdmin,
  rightsOf,
  type AuthChange,
  type AuthTable,
  type Caller,
  type Rights,
} from '../auth';
import { mayTxn } from '../command';
import { isStoreError } from '../errors';
import type { RangeOrKey } from '../key-range';
import type {
  CountResult,
  GetResult,
  KeyRange,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  ListOptions,
  ListResult,
  MemberStatus,
  ReadOptions,
  Revision,
  Txn,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from '../kv';
import { isReadOnly } from '../mvcc';
import type { ServedStore } from '../wire';
import type { Call } from './grpc';
import { refusal, type Refusal } from './refusals';

/** The credentials of a call. */
export type Calling = Pick<Call<never>, 'metadata' | 'certifiedName'>;

/** Authenticates calls. */
export interface Identification {
  /** The store for anonymous commands, while authentication is disabled. */
  readonly unnamed: ServedStore;
  /** Identifies the caller by the current table. A token that was valid may have expired. */
  identify(auth: AuthTable, call: Calling): Caller | 'trusted' | 'invalid';
}

/** Whether a user's permissions suffice for an operation. */
type Need = (rights: Rights) => boolean;

/** Admits anonymous callers too. An invalid token is still rejected. */
const anyCaller: Need = () => true;
const anyUser: Need = () => true;
/** Admits only users with the root role, which bypasses the check. */
const rootAlone: Need = () => false;

/** The store's operations, each authorized for one caller. */
export class UserStore {
  readonly #store: ServedStore;
  readonly #access: Identification;
  readonly #call: Calling;

  constructor(store: ServedStore, access: Identification, call: Calling) {
    this.#store = store;
    this.#access = access;
    this.#call = call;
  }

  get(key: Uint8Array, options?: ReadOptions): Promise<GetResult> {
    return this.#read(reading({ key }), () => this.#store.get(key, options));
  }

  list(range: KeyRange, options?: ListOptions): Promise<ListResult> {
    return this.#read(reading(range), () => this.#store.list(range, options));
  }

  count(range: KeyRange, options?: ReadOptions): Promise<CountResult> {
    return this.#read(reading(range), () => this.#store.count(range, options));
  }

  txn(txn: Txn): Promise<TxnResult> {
    const need: Need = (rights) => mayTxn(rights, txn);
    if (isReadOnly(txn)) return this.#read(need, () => this.#store.txn(txn));
    return this.#command(need, (store) => store.txn(txn));
  }

  compact(revision: Revision): Promise<{ readonly revision: Revision }> {
    return this.#command(rootAlone, (store) => store.compact(revision));
  }

  grantLease(ttlSeconds: number, options?: { readonly leaseId?: string }): Promise<LeaseGrant> {
    return this.#command(anyUser, (store) => store.grantLease(ttlSeconds, options));
  }

  /** Authorized before proposing too, because renewals wait even for a revoke that will fail. */
  async revokeLease(leaseId: string): Promise<{ readonly revision: Revision }> {
    await this.#requireLease(leaseId);
    return this.#command(anyUser, (store) => store.revokeLease(leaseId));
  }

  async keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    await this.#requireLease(leaseId);
    return this.#store.keepAliveLease(leaseId);
  }

  async leaseTimeToLive(
    leaseId: string,
    options: { readonly withKeys: boolean },
  ): Promise<LeaseTimeToLive> {
    const lease = await this.#read(anyUser, () => this.#store.leaseTimeToLive(leaseId, options));
    await this.#admit(readingAll(lease.keys));
    return lease;
  }

  /** Requires read access to all keys attached to any lease. */
  async leaseList(): Promise<LeaseList> {
    const list = await this.#read(anyUser, () => this.#store.leaseList());
    if (this.#refusedTo(rootAlone) === undefined) return list;
    for (const leaseId of list.leaseIds) await this.leaseTimeToLive(leaseId, { withKeys: true });
    return list;
  }

  status(): Promise<MemberStatus> {
    return this.#read(anyUser, () => this.#store.status());
  }

  async setAlarm(alarm: Alarm, isRaised: boolean): Promise<void> {
    await this.#command(rootAlone, (store) => store.setAlarm(alarm, isRaised));
  }

  changeAuth(change: AuthChange): Promise<{ readonly revision: Revision }> {
    return this.#command(rootAlone, (store) => store.changeAuth(change));
  }

  /** Reads the auth table linearizably, for callers that `need` admits; by default only root. */
  async auth(need = rootAlone): Promise<AuthTable> {
    await this.#store.currentRevision();
    await this.#admit(need);
    return this.#store.auth();
  }

  /** The same for any caller, because clients that sign tokens need the auth revision. */
  authForAll(): Promise<AuthTable> {
    return this.auth(anyCaller);
  }

  /** Rejects every caller but root. For operations that do not go through the store. */
  requireRoot(): Promise<void> {
    return this.#admit(rootAlone);
  }

  /** Rejects anonymous and unknown callers. */
  requireUser(): Promise<void> {
    return this.#admit(anyUser);
  }

  /** Whether the caller may read a range, as far as this member knows. */
  mayRead(range: KeyRange): boolean {
    return this.#refusedTo(reading(range)) === undefined;
  }

  /** Rejects a caller that may not read the range. */
  requireReading(range: KeyRange): Promise<void> {
    return this.#admit(reading(range));
  }

  /**
   * For long-lived reads: returns a check that the caller may still read the range. An expired
   * token does not fail it, but a revoked permission does.
   */
  lastingReader(range: KeyRange): () => boolean {
    let known = this.#store.auth();
    let caller = known.isEnabled ? this.#access.identify(known, this.#call) : undefined;
    return () => {
      const auth = this.#store.auth();
      if (auth === known || !auth.isEnabled) return true;
      caller ??= this.#access.identify(auth, this.#call);
      if (caller !== 'trusted') {
        const { user } = caller === 'invalid' ? ANONYMOUS : caller;
        const rights = rightsOf(auth, { user, authRevision: auth.revision });
        if (typeof rights === 'string' || !rights.mayRead(range)) return false;
      }
      known = auth;
      return true;
    };
  }

  /** Fails with "permission denied" once the read permission is revoked. */
  async *watch(range: KeyRange, options: WatchOptions): AsyncIterable<WatchBatch> {
    await this.requireReading(range);
    const mayRead = this.lastingReader(range);
    for await (const batch of this.#store.watch(range, options)) {
      if (!mayRead()) throw refusal('permissionDenied');
      yield batch;
    }
  }

  /** Renewing or revoking a lease requires write access to all its keys. */
  async #requireLease(leaseId: string): Promise<void> {
    if (this.#refusedTo(rootAlone) === undefined) return;
    const { keys } = await this.#store.leaseTimeToLive(leaseId, { withKeys: true });
    await this.#admit((rights) => keys.every((key) => rights.mayWrite({ key })));
  }

  async #read<T>(need: Need, read: () => Promise<T>): Promise<T> {
    if (this.#refusedTo(need) !== undefined) await this.#catchUp(need);
    const answer = await read();
    if (this.#refusedTo(need) !== undefined) await this.#catchUp(need);
    return answer;
  }

  /** Not `async`, which would add a promise to every write, although most stores have no users. */
  #command<T>(need: Need, give: (store: ServedStore) => Promise<T>): Promise<T> {
    if (!this.#store.auth().isEnabled) return give(this.#access.unnamed);
    return this.#commandOfUser(need, give);
  }

  /**
   * If users or roles change before the command is applied, it has no effect. This then authorizes
   * the caller again and retries, whereas etcd leaves that to the client.
   */
  async #commandOfUser<T>(need: Need, give: (store: ServedStore) => Promise<T>): Promise<T> {
    for (;;) {
      await this.#admit(need);
      try {
        return await give(this.#named());
      } catch (error) {
        if (!isStoreError(error) || error.details['reason'] !== 'authRevisionOld') throw error;
      }
    }
  }

  async #admit(need: Need): Promise<void> {
    if (this.#refusedTo(need) !== undefined) await this.#catchUp(need);
  }

  async #catchUp(need: Need): Promise<void> {
    await this.#store.currentRevision();
    const refused = this.#refusedTo(need);
    if (refused !== undefined) throw refusal(refused);
  }

  /** Why the caller is rejected, by this member's local state. */
  #refusedTo(need: Need): Refusal | undefined {
    const auth = this.#store.auth();
    if (!auth.isEnabled) return undefined;
    const caller = this.#access.identify(auth, this.#call);
    if (caller === 'trusted') return undefined;
    if (caller === 'invalid') return 'invalidAuthToken';
    if (need === anyCaller) return undefined;
    if (need === rootAlone) return refusedAsAdmin(auth, caller);
    const rights = rightsOf(auth, caller);
    if (typeof rights === 'string') return rights;
    return rights.isRoot || need(rights) ? undefined : 'permissionDenied';
  }

  /** The store that proposes commands as the caller. */
  #named(): ServedStore {
    const auth = this.#store.auth();
    if (!auth.isEnabled) return this.#access.unnamed;
    const caller = this.#access.identify(auth, this.#call);
    if (caller === 'invalid') throw refusal('invalidAuthToken');
    return caller === 'trusted' ? this.#store : this.#store.as(caller);
  }
}

function reading(range: RangeOrKey): Need {
  return (rights) => rights.mayRead(range);
}

function readingAll(keys: readonly Uint8Array[]): Need {
  return (rights) => keys.every((key) => rights.mayRead({ key }));
}
