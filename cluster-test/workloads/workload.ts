/** What a workload is: some clients, each of which does its next thing when it is asked to. */
import type { Random } from '../../base/ports/random';
import type { ApiResource } from './api-resources';
import type { Informer } from './informer';
import type { Notebook } from './notebook';
import type { NotedApi } from './noted-api';
import type { NotedStore } from './noted-store';
import type { StoreWatch } from './store-watch';

/** One client at work. */
export interface Worker {
  /** How long it rests between two things, on average. */
  readonly pauseMs: number;
  /** Does the next thing. Whatever the cluster answers, this does not fail. */
  readonly next: () => Promise<void>;
}

/** What workers work with. All clients are closed with the place. */
export interface Workplace {
  readonly random: Random;
  /** The revision at which the run began. */
  readonly startRevision: number;
  readonly notebook: Notebook;
  /** A client of the store, which goes to any replica. */
  readonly store: (client: string) => NotedStore;
  /** A client of the API servers. */
  readonly api: (client: string, resource: ApiResource) => NotedApi;
  /** Watches a range of the store behind a revision, in place of the client's last watch. */
  readonly watch: (client: string, range: string, after: number) => StoreWatch;
  /** A copy of all objects, or of those with a label, which is compared at the end. */
  readonly informer: (client: string, resource: ApiResource, label?: string) => Informer;
}

/** Makes the workers of one workload. */
export type Workload = (place: Workplace) => readonly Worker[];

/** Calls `make` with 1, 2, … */
export function several<T>(count: number, make: (number: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index + 1));
}
