/** What the simulated controllers are given, beyond what every controller gets. */
import type { Controller, ControllerContext } from '../controllers';
import type { NodeOptions } from './node-options';

/** The settings of the simulation. */
export interface WorkloadOptions {
  /** The simulated controllers to run; all by default. */
  readonly controllers?: readonly string[] | undefined;
  readonly nodes?: NodeOptions | undefined;
}

/** The dependencies of a simulated controller. */
export interface SimulationContext extends ControllerContext {
  readonly workloads: WorkloadOptions;
  /** Whether fault injection is enabled. Pod rules are ignored otherwise. */
  readonly hasFaults: boolean;
  /** Such as `1.36`. */
  readonly kubernetesVersion: string;
}

/** Creates a simulated controller for one leadership term. */
export type SimulatedController = (context: SimulationContext) => Controller;
