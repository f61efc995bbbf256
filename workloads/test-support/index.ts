/** An in-process server with simulated workloads, on time that only the test advances. */
import type { ApiServerOptions } from '../../apiserver';
import { CONTROLLER_NAMES } from '../../apiserver/controllers';
import {
  startControlledApi,
  type ControlledApi,
} from '../../apiserver/test-support/controlled-api';
import { simulatedWorkloads, type WorkloadOptions } from '..';

/** Built-in controllers that touch no workload, but would write 17 objects at each start. */
const UNRELATED: readonly string[] = ['flow-control', 'cluster-role-aggregation'];
/** Checking every idle watch cache each 10 s would be most of the work of a long `advance`. */
const IDLE_PROGRESS_MS = 600_000;

/** What to run. The other built-in controllers and the standard admission plugins always do. */
export interface SimulationOptions {
  /** The simulated controllers; all by default. */
  readonly controllers?: readonly string[];
  readonly workloads?: WorkloadOptions;
  readonly server?: Partial<ApiServerOptions>;
}

/** A started server. */
export type Simulation = ControlledApi;

/** Starts a server, which is closed at the end of the test, and waits until it is idle. */
export function startSimulation(
  t: Parameters<typeof startControlledApi>[0],
  { controllers, workloads, server }: SimulationOptions = {},
): Promise<Simulation> {
  return startControlledApi(t, {
    workloads: simulatedWorkloads({ controllers, ...workloads }),
    controllers: CONTROLLER_NAMES.filter((name) => !UNRELATED.includes(name)),
    cacheLimits: { idleProgressMs: IDLE_PROGRESS_MS },
    ...server,
  });
}
