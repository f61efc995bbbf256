/** The interface of a workload: a set of clients, each doing one operation per call. */
import type { Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import type { AbortableKvClient } from '../../../store/wire';
import type { ApiResource } from './api-resources';
import type { EtcdWatch, EtcdWatchStream } from './etcd-watch-stream';
import type { Informer } from './informer';
import type { Notebook } from './notebook';
import type { NotedApi } from './noted-api';
import type { NotedStore } from './noted-store';
import type { StoreWatch } from './store-watch';

/** One client of a workload. */
export interface Worker {
  /** The mean pause between operations. */
  readonly pauseMs: number;
  /** Does the next operation. Errors from the cluster never make it reject. */
  readonly next: () => Promise<void>;
}

/** The client factories and shared state of the workers. Closing it closes all clients. */
export interface Workplace {
  readonly random: Random;
  /** The revision at which the run began. */
  readonly startRevision: number;
  readonly notebook: Notebook;
  /** Creates a store client that connects to any replica. */
  readonly store: (client: string) => NotedStore;
  /** Creates a client of the API servers. */
  readonly api: (client: string, resource: ApiResource) => NotedApi;
  /** Watches a store range after a revision, replacing the client's previous watch. */
  readonly watch: (client: string, range: string, after: number) => StoreWatch;
  /** The lowest and the highest revision that those watches have reached. */
  readonly reached: () => { readonly slowest: number; readonly fastest: number };
  /** Opens watches on one stream of etcd's API, at any replica. The caller closes it. */
  readonly etcdWatches: (watches: readonly EtcdWatch[]) => EtcdWatchStream;
  /** Starts an informer for all objects or one label. Its cache is checked at the end. */
  readonly informer: (client: string, resource: ApiResource, label?: string) => Informer;
}

/** What the workers of leases and locks need of their process, which may be a simulated one. */
export interface Stage {
  readonly random: Random;
  readonly clock: Clock;
  /** The time of the history, which all processes share. */
  readonly nowMs: () => number;
  readonly notebook: Pick<Notebook, 'add'>;
  /** Creates a client of any replica, or only of the one named. */
  readonly connect: (replica?: string) => AbortableKvClient;
  /** Blocks the event loop. The caller continues before any timer or input is handled. */
  readonly block?: (ms: number) => unknown;
}

/** Creates the workers of one workload. */
export type Workload = (place: Workplace) => readonly Worker[];

/** Calls `make` with 1, 2, … */
export function several<T>(count: number, make: (number: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index + 1));
}
