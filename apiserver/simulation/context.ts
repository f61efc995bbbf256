/** What the simulated controllers are given, beyond what every controller gets. */
import type { Controller, ControllerContext } from '../controllers';

/** The settings of the simulation. */
export interface WorkloadOptions {
  /** The simulated controllers to run; all by default. */
  readonly controllers?: readonly string[] | undefined;
}

/** The dependencies of a simulated controller. */
export interface SimulationContext extends ControllerContext {
  readonly workloads: WorkloadOptions;
}

/** Creates a simulated controller for one leadership term. */
export type SimulatedController = (context: SimulationContext) => Controller;
