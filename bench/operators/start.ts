/** The time that every envtest suite waits before its first test. */
import type { OperatorRow } from './row';

/** From spawning etcd until the API is ready. */
export const envtestStart: OperatorRow = {
  title: 'envtest start',
  measure: ({ startMs, startCpuMs }) => Promise.resolve({ ms: startMs, cpuMs: startCpuMs }),
};
