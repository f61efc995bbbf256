/** The interface through which the differential test calls either store, in keelson's types. */
import type {
  KeyRange,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  WatchEvent,
  WatchOptions,
} from '../../../store';
import type { Json } from '../../../store/etcd/proto';
import type { AuthStep } from './step';

/** A response, with the store's revision. */
export interface Answered<T> {
  readonly revision: Revision;
  readonly result: T;
}

/** The end of a watch whose start revision was compacted. */
export interface WatchEnd {
  readonly compactRevision: number;
}

/** A lease's TTL, remaining time and keys. */
export interface LeaseLeft {
  readonly ttlSeconds: number;
  readonly remainingSeconds: number;
  readonly keys: readonly Uint8Array[];
}

/** User management, for subjects whose API has it. */
export interface SubjectUsers {
  /** Calls the `Auth` service, in JSON. */
  ask(method: AuthStep['method'], request: Json): Promise<Answered<unknown>>;
  /** Sends this user's token with all later requests; without a name, sends none. */
  become(name: string | undefined): Promise<void>;
  /** Discards all cached tokens. */
  forget(): void;
}

/** A store under comparison, keelson or etcd. A rejected request throws. */
export interface Subject {
  readonly users?: SubjectUsers;
  /** Reads the current state of a key. */
  read(key: Uint8Array): Promise<KeyValue | undefined>;
  operate(operation: Operation): Promise<Answered<OperationResult>>;
  /** Grants a lease, with this id where the caller can choose it. */
  grantLease(
    ttlSeconds: number,
    leaseId: string | undefined,
  ): Promise<Answered<{ readonly leaseId: string; readonly ttlSeconds: number }>>;
  revokeLease(leaseId: string): Promise<Answered<undefined>>;
  keepAliveLease(leaseId: string): Promise<Answered<{ readonly ttlSeconds: number }>>;
  leaseTimeToLive(leaseId: string, withKeys: boolean): Promise<Answered<LeaseLeft>>;
  /** The lease ids, in order of expiry. */
  leaseList(): Promise<Answered<readonly string[]>>;
  compact(revision: Revision): Promise<Answered<undefined>>;
  /** Resolves once the watch is established, so that it gets all later events. */
  watch(range: KeyRange, options: WatchOptions): Promise<SubjectWatch>;
  close(): Promise<void>;
}

/** A watch that buffers its events. */
export interface SubjectWatch {
  /**
   * Resolves with all events so far, in order, once one has at least `revision` or the server has
   * ended the watch.
   */
  until(revision: Revision): Promise<readonly (WatchEvent | WatchEnd)[]>;
  /** Requests a progress notification, and resolves with its revision. */
  progress(): Promise<Revision>;
  close(): void;
}
