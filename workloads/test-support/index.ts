/** An in-process server with simulated workloads, on time that only the test advances. */
import type { ApiServerOptions } from '../../apiserver';
import {
  startControlledApi,
  type ControlledApi,
} from '../../apiserver/test-support/controlled-api';
import { simulatedWorkloads, type WorkloadOptions } from '..';

/** What to run. The built-in controllers and the standard admission plugins always do. */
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
    ...server,
  });
}
