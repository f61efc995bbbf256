/** Samples a replica's view of its cluster, every second and at each change of leadership. */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Replica } from '../replica';
import type { ClusterView } from './cluster-log';

const SAMPLE_MS = 1_000;

/** Calls `onView` until cancelled. It reads only the replica's memory. */
export function observeCluster(
  replica: Replica,
  clock: Clock,
  onView: (view: ClusterView) => void,
): Cancel {
  let cancelTimer: Cancel | undefined;
  const schedule = (ms: number): void => {
    cancelTimer?.();
    // A rejection is a bug, and ends the process.
    cancelTimer = clock.after(ms, () => void sample());
  };
  const sample = async (): Promise<void> => {
    schedule(SAMPLE_MS);
    const list = await replica.kv.membership.memberList();
    onView({ nowMs: clock.monotonicMs(), list, peers: replica.peers() });
  };
  const stopListening = replica.onLeadershipChange(() => schedule(0));
  schedule(0);
  return () => {
    stopListening();
    cancelTimer?.();
  };
}
