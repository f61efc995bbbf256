/**
 * The persistence interface of one resource, for the registry and handlers. `kv-storage.ts`
 * implements it on the store, and `cacher/cacher.ts` in memory on top of that; one conformance
 * suite runs on both. Only `storage/` knows that a resourceVersion is a revision.
 */
import type { Flow } from '../../base/async/scheduler';
import type { KeyValue, Revision } from '../../store/index';
import type { Freshness, WatchStart } from '../machinery/list-options';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import type { SelectionPredicate } from './selection-predicate';

export type { Freshness, WatchStart };

/**
 * A stored object. Its parsed form is built on demand and shared, so never mutate it: derive a new
 * object.
 */
export interface StoredObject {
  /** Namespace and name within the resource: `ns/name`, or `name` for cluster scope. */
  readonly path: string;
  /** The revision of its last modification, as the decimal string clients see (K1). */
  readonly resourceVersion: string;
  /** The parsed object with metadata.resourceVersion filled in (K2). */
  readonly object: KubernetesObject;
  /** JSON bytes with kind, apiVersion and resourceVersion filled in, without a newline. */
  readonly json: Uint8Array;
}

/** Which objects of a resource: all, a namespace, or one by name. */
export interface Scope {
  readonly namespace: string | undefined;
  /** Set for `fieldSelector=metadata.name=x`: a point read. */
  readonly name: string | undefined;
}

/** Filled in by the storage that serves a read. */
export interface ReadTrace {
  servedFrom: 'cache' | 'store' | undefined;
}

/** A list request, validated. */
export interface ListRequest {
  readonly scope: Scope;
  readonly freshness: Freshness;
  readonly predicate: SelectionPredicate;
  /** 0 means no limit. */
  readonly limit: number;
  /** The `continue` parameter as sent; undefined on the first page. */
  readonly continueToken: string | undefined;
  /**
   * For the server's own parts: an undecodable value goes to `omitted`, and fails nothing (K81).
   */
  readonly omitsUndecodable?: boolean;
  readonly trace?: ReadTrace;
  /** The scheduler flow that the list is charged to; by default that of background work. */
  readonly flow?: Flow | undefined;
  readonly signal?: AbortSignal;
}

/** One page of a list. */
export interface StoredList {
  readonly resourceVersion: string;
  readonly items: readonly StoredObject[];
  readonly continueToken: string | undefined;
  readonly remainingItemCount: number | undefined;
  /** The paths of undecodable values. They exist, so their absence from `items` proves nothing. */
  readonly omitted?: readonly string[];
}

/** A watch request, validated. */
export interface WatchRequest {
  readonly scope: Scope;
  readonly start: WatchStart;
  readonly predicate: SelectionPredicate;
  /** Sends bookmarks from time to time (K15). */
  readonly bookmarks: boolean;
  /** Ends the initial state with the annotated bookmark (K15). */
  readonly initialEventsEnd: boolean;
  /** When the caller will end the stream: a last bookmark comes 2 s before (K15). */
  readonly timeoutMs?: number;
  /**
   * For the server's own parts: the watch starts without undecodable values. It ends with 410 when
   * one is stored or deleted, because no event can say that (K81).
   */
  readonly omitsUndecodable?: boolean;
  readonly trace?: ReadTrace;
  /** The scheduler flow that initial events are charged to; by default that of background work. */
  readonly flow?: Flow | undefined;
  /** Called when the consumer has taken the initial events, if any, and asks for more. */
  readonly afterInitialEvents?: (() => void) | undefined;
  /** Called before each wait for a conversion webhook, and its result after that wait. */
  readonly beginConversion?: (() => () => void) | undefined;
  readonly signal: AbortSignal;
}

/**
 * A watch event in API terms: selection already applied (K17). All watchers that see a change the
 * same way get the same event value, so a frame encoded once can be kept by it (`WeakMap`, K20).
 */
export type StorageWatchEvent =
  | {
      readonly kind: 'added' | 'modified' | 'deleted';
      readonly object: StoredObject;
      /** The state before a modification, for selectors that are applied after conversion. */
      readonly previous?: StoredObject | undefined;
    }
  | {
      readonly kind: 'bookmark';
      readonly resourceVersion: string;
      readonly initialEventsEnd: boolean;
    };

/** What must hold of the stored object for a write; a mismatch is a 409. */
export interface Preconditions {
  readonly uid: string | undefined;
  readonly resourceVersion: string | undefined;
}

/** What a write did to one object. Both states are in the stored version. */
export interface ObservedWrite {
  readonly resource: {
    readonly resource: GroupResource;
    readonly keys: { keyOf(path: string): Uint8Array };
  };
  readonly path: string;
  /** The write's revision; if it changed nothing, the revision of the object's last change. */
  readonly revision: number;
  /** Undefined if the write created the object. */
  readonly previous: StoredObject | undefined;
  /** Undefined if the write removed the object; `previous` itself if it changed nothing. */
  readonly current: StoredObject | undefined;
}

/** Called after a write has succeeded, before its caller learns of it. It must not throw. */
export type WriteObserver = (write: ObservedWrite) => void;

/** A write that has passed all checks and changes its object, but is not stored yet. */
export interface PendingWrite extends Pick<ObservedWrite, 'resource' | 'path'> {
  /** Undefined for a create, which may still find its name taken. */
  readonly previous: Pick<StoredObject, 'object'> | undefined;
  /** Undefined for a removal. */
  readonly current: Pick<StoredObject, 'object'> | undefined;
}

/** Delays a write, or fails it by rejecting. Called again if the write then loses a race. */
export type WriteGate = (write: PendingWrite) => Promise<void>;

/** The compare-and-set of an object's key. */
export interface KeyWrite {
  readonly path: string;
  readonly key: Uint8Array;
  /** The modRevision that the key must have; 0 if it must not exist. */
  readonly revision: number;
  /** The bytes to store; undefined deletes the key. */
  readonly value: Uint8Array | undefined;
  readonly previous: KubernetesObject | undefined;
  readonly next: KubernetesObject | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The revision of a {@link KeyWrite}, or the key's state if that is not the expected one. */
export type CommitResult =
  | { readonly succeeded: true; readonly revision: Revision }
  | { readonly succeeded: false; readonly keyValue: KeyValue | undefined };

/** Stores a write in one transaction with other keys. Returns undefined if it needs no others. */
export type Commit = (write: KeyWrite) => Promise<CommitResult> | undefined;

/** The options of a write. `ttlSeconds` is for objects that expire (events). */
export interface WriteOptions {
  readonly ttlSeconds?: number;
  /** Go through all steps but write nothing (K51). */
  readonly dryRun?: boolean;
  /** Not called for a dry run. */
  readonly observe?: WriteObserver | undefined;
  /** For fault injection. Not called for a dry run. */
  readonly gate?: WriteGate | undefined;
  /** The deletion of another object waits for this update, so a full store should take it (S59). */
  readonly isDeletionStep?: boolean | undefined;
  /** Not called for a dry run, or for an object that expires. */
  readonly commit?: Commit | undefined;
  readonly signal?: AbortSignal;
}

/** Computes the new object from the stored one. Throws an `ApiError` to abort the update. */
export type UpdateFunction = (current: StoredObject | undefined) => Promise<UpdatedObject>;

/** The result of an {@link UpdateFunction}. */
export interface UpdatedObject {
  readonly object: KubernetesObject;
  readonly ttlSeconds?: number;
  /** Stores the object even if it is unchanged. */
  readonly isForced?: boolean;
}

/** One resource's objects. Failures are `ApiError`s of `machinery/status.ts`. */
export interface Storage {
  readonly resource: GroupResource;
  /** Whether reads from a cache can be served (K21); always true without one. */
  isReady(): boolean;
  /** Resolves when `isReady()` first holds; rejects if the signal aborts before. */
  whenReady(signal?: AbortSignal): Promise<void>;
  /** What keeps the server from being healthy, for instance an undecodable key (K81). */
  problem(): string | undefined;
  create(path: string, object: KubernetesObject, options?: WriteOptions): Promise<StoredObject>;
  /** Undefined if there is no such object. */
  get(
    path: string,
    freshness: Freshness,
    signal?: AbortSignal,
    trace?: ReadTrace,
  ): Promise<StoredObject | undefined>;
  list(request: ListRequest): Promise<StoredList>;
  /**
   * Reads, calls `update`, writes if the bytes differ (K44), and retries after a concurrent write.
   * With `preconditions.resourceVersion` a lost race is a conflict instead. `current` is undefined
   * if there is no object; then the result creates it.
   */
  guaranteedUpdate(
    path: string,
    preconditions: Preconditions,
    update: UpdateFunction,
    options?: WriteOptions,
  ): Promise<StoredObject>;
  /**
   * Deletes after `validate` accepted the current object; returns the last state with the
   * deletion's resourceVersion (K18). Fails as NotFound if there is none.
   */
  delete(
    path: string,
    preconditions: Preconditions,
    validate: (current: StoredObject) => Promise<void>,
    options?: WriteOptions,
  ): Promise<StoredObject>;
  /**
   * Deletes a value that is not an object of its resource, whatever it holds (K81). Returns false
   * if the path has no such value, or one that another encryption key may read.
   */
  deleteUndecodable(path: string, options: Pick<WriteOptions, 'dryRun'>): Promise<boolean>;
  /**
   * Resolves when the watch has its position: it delivers every write that starts later, however
   * late it is first read (K6). The iteration fails with an `ApiError` that becomes the ERROR event
   * (K10); it ends by itself when the signal aborts.
   */
  watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>>;
}
