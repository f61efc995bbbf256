/** What a row of the operator benchmark provides. */
import { performance } from 'node:perf_hooks';
import type { ControlPlane } from '../harness/control-plane';
import { sumUsage } from '../harness/process-usage';

/** The cost of one operation. */
export interface Sample {
  readonly ms: number;
  /** The CPU time of the API server and etcd together. */
  readonly cpuMs: number;
}

/** One comparison. Rows share each control plane, so a row must not affect the others' objects. */
export interface OperatorRow {
  readonly title: string;
  measure(plane: ControlPlane): Promise<Sample>;
}

/** Runs `operation` `count` times, one at a time, and returns the mean. */
export async function sampleOf(
  { pids }: ControlPlane,
  count: number,
  operation: (index: number) => Promise<unknown>,
): Promise<Sample> {
  const cpuBefore = sumUsage(pids).cpuSeconds;
  const beganMs = performance.now();
  for (let index = 0; index < count; index++) await operation(index);
  return {
    ms: (performance.now() - beganMs) / count,
    cpuMs: ((sumUsage(pids).cpuSeconds - cpuBefore) * 1000) / count,
  };
}
