/** What all controllers have in common. */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import type { Observer } from './framework';
import type { ResourceTable } from './resource-table';

/** The dependencies that every controller gets. */
export interface ControllerContext {
  readonly client: Loopback;
  readonly resources: ResourceTable;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Observes objects and reconciles them, on one API server at a time. */
export interface Controller extends Observer {
  /** Runs until the signal aborts. Called once, after its resources were first listed. */
  run(signal: AbortSignal): Promise<void>;
}
