/** What the simulated controllers are given, beyond what every controller gets. */
import type { Controller, ControllerContext } from '../apiserver/controllers';
import type { WorkloadHost } from '../apiserver/workbench-surface';
import type { CertificateIssuer } from '../base/ports/certificate-issuer';
import type { NodeOptions } from './node-options';
import type { PodRuntime } from './pod-runtime';

/** The settings of the simulation. */
export interface WorkloadOptions {
  /** The simulated controllers to run; all by default. */
  readonly controllers?: readonly string[] | undefined;
  readonly nodes?: NodeOptions | undefined;
  /** Turns on the stand-in for cert-manager, which signs with this. */
  readonly certManager?: CertificateIssuer | undefined;
  /** Runs some containers as local processes. Without it, all are simulated. */
  readonly runtime?: PodRuntime | undefined;
}

export interface SimulationContext extends ControllerContext, WorkloadHost {
  readonly workloads: WorkloadOptions;
}

/** Creates a simulated controller for one leadership term. */
export type SimulatedController = (context: SimulationContext) => Controller;
