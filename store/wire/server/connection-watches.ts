/** The watches of one client connection, by the ID of the request that opened each. */
import { storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import { WIRE_LIMITS } from '../flow-control';
import type { RequestBody, WatchBody } from './request-body';
import type { ServerContext } from './server-context';
import { ServerWatch, type WatchOutlet } from './server-watch';
import { WatchGuard } from './watch-guard';
import type { WatchHandle, WatchSink, WatchSource } from './watch-source';
import { expectStoreError, toWireFailure } from '../wire-failure';

/** The requests whose responses tell a client the store's state. */
const READS: readonly RequestBody['kind'][] = ['get', 'list', 'count', 'txn', 'currentRevision'];

interface Outlet extends WatchOutlet {
  sayGoodbye(): void;
}

/** Opens, steers and closes a connection's watches. */
export class ConnectionWatches {
  readonly #outlet: Outlet;
  readonly #context: ServerContext;
  readonly #watches = new Map<number, ServerWatch>();
  /** The watches from now whose start is not fixed yet, because a tap has not admitted them. */
  readonly #unstarted = new Map<number, PromiseWithResolvers<void>>();

  constructor(outlet: Outlet, context: ServerContext) {
    this.#outlet = outlet;
    this.#context = context;
  }

  get size(): number {
    return this.#watches.size;
  }

  /** What a request must wait for. A read that overtook a watch from now would leave a gap. */
  startsBefore({ kind }: RequestBody): Promise<unknown> | undefined {
    if (this.#unstarted.size === 0 || !READS.includes(kind)) return undefined;
    return Promise.all(this.#unstarted.values().map(({ promise }) => promise));
  }

  open(id: number, body: WatchBody): void {
    const { range, startRevision, filter, fragments } = body;
    const trace = this.#context.load?.begin(body);
    if (this.#watches.size >= WIRE_LIMITS.watchesPerConnectionMax) {
      const message = `Too many watches: the connection already has ${this.#watches.size}`;
      const failure = toWireFailure(storeError('STORE_OVERLOADED', message));
      trace?.end(failure.code);
      this.#outlet.write(id, { kind: 'watchEnded', failure });
      return;
    }
    const { store, access, gate, tap } = this.#context;
    const refusal = access.postponement(body);
    if (refusal !== undefined) {
      const failure = toWireFailure(storeError('STORE_STOPPED', refusal.message));
      trace?.end(failure.code);
      gate?.afterPause(() => {
        this.#outlet.sayGoodbye();
        this.#outlet.write(id, { kind: 'watchEnded', failure });
      });
      return;
    }
    const firstRevision = (): Revision =>
      (startRevision === 0 ? store.localRevision() + 1 : startRevision) as Revision;
    const watch = new ServerWatch(id, this.#outlet, { fragments, trace });
    // A watch whose id is used again could never be closed.
    this.#watches.get(id)?.close();
    this.forget(id);
    this.#watches.set(id, watch);
    if (tap !== undefined && startRevision === 0) this.#unstarted.set(id, Promise.withResolvers());
    const begin = (sink: WatchSink, source: Pick<WatchSource, 'openWatch'>): WatchHandle => {
      const start = tap === undefined ? guarded.startRevision : firstRevision();
      this.#releaseReads(id);
      trace?.openWatch();
      // Written first: the store may offer while the watch is being opened.
      this.#outlet.write(id, { kind: 'watchStarted', startRevision: start });
      return source.openWatch(range, start, sink, filter);
    };
    const onUndecided = ({ message }: StoreError): void => {
      this.#outlet.sayGoodbye();
      watch.end(storeError('STORE_STOPPED', message));
    };
    const open = (sink: WatchSink): WatchHandle => {
      if (tap === undefined) return begin(sink, store);
      const tapped = tap.watch(range, startRevision, onUndecided);
      void tapped.admitted.then((isWanted) => isWanted && begin(sink, tapped));
      return tapped;
    };
    const guarded = { range, startRevision: firstRevision(), sink: watch, open, onUndecided };
    watch.attach(access.user === undefined ? open(watch) : new WatchGuard(access.user, guarded));
  }

  askProgress(id: number, watchIds: readonly number[]): void {
    // One confirmation of the current revision serves all these watches.
    void this.#context.store.currentRevision().then(
      (revision) => {
        for (const watchId of watchIds) this.#watches.get(watchId)?.progressAt(id, revision);
      },
      (error: unknown) => {
        const failure = toWireFailure(expectStoreError(error));
        this.#outlet.write(id, { kind: 'failure', failure });
      },
    );
  }

  credit(id: number, bytes: number): void {
    this.#watches.get(id)?.credit(bytes);
  }

  cancel(id: number): void {
    this.#watches.get(id)?.close();
    this.forget(id);
    this.#outlet.write(id, { kind: 'watchEnded', failure: undefined });
  }

  /** Drops a watch that has ended by itself. */
  forget(id: number): void {
    this.#watches.delete(id);
    this.#releaseReads(id);
  }

  /** Lets the watches send again, once the link has room. */
  unblock(): void {
    for (const watch of [...this.#watches.values()]) watch.unblock();
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    for (const id of this.#unstarted.keys()) this.#releaseReads(id);
  }

  #releaseReads(id: number): void {
    this.#unstarted.get(id)?.resolve();
    this.#unstarted.delete(id);
  }
}
