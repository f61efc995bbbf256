/** Owns the state behind `/keelson/v1/` and connects it to one API server. */
import type { Clock } from '../../base/ports/clock';
import type { Kv } from '../../store/index';
import type { Authorizer } from '../auth';
import type { ResourceTable } from '../controllers';
import type { NonResourceEndpoint } from '../http';
import type { Loopback } from '../loopback';
import type { Storages } from '../served-resources';
import type { ControlRoute } from './route';
import { RouteTable } from './route-table';

/** The parts of the server that control routes work on. */
export interface ControlDependencies {
  readonly clock: Clock;
  readonly kv: Kv;
  readonly keyPrefix: string;
  readonly storages: Storages;
  readonly resources: ResourceTable;
  /** Its requests bypass faults and the request log. */
  readonly loopback: Loopback;
}

/** What additional routes are given. */
export interface ControlParts extends ControlDependencies {
  /** Removes all faults, fails the requests they hold, and empties the request log. */
  readonly resetControl: () => void;
}

/** Selects the optional routes. */
export interface ControlOptions {
  /** Enables fault injection and the other routes for tests; false by default. */
  readonly faults?: boolean | undefined;
  readonly routes?: (parts: ControlParts) => readonly ControlRoute[];
}

/** The control routes of one API server, and their state. */
export class Control {
  readonly #routes: readonly ControlRoute[];
  readonly #stopping = new AbortController();

  constructor(dependencies: ControlDependencies, options: ControlOptions = {}) {
    this.#routes = options.routes?.({ ...dependencies, resetControl: () => undefined }) ?? [];
  }

  /** The router's entry for `/keelson/v1/`. */
  endpoint(authorizer: Authorizer): NonResourceEndpoint {
    const table = new RouteTable(this.#routes, authorizer, this.#stopping.signal);
    return (context) => table.serve(context);
  }

  /** Ends everything that would delay a shutdown. */
  close(): void {
    this.#stopping.abort();
  }
}
