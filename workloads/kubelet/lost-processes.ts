/** Starts a Pod again whose processes and files are gone, after a reset or in a fork. Pure. */
import { isRestarted, type SimulatedContainer } from './simulated-container';

/**
 * Returns such containers to the state before their first run, without counting a restart. Init
 * containers run again, because they may have filled a volume, unless the Pod's restart policy
 * forbids that change of their status.
 */
export function withoutLostRuns(
  containers: readonly SimulatedContainer[],
): readonly SimulatedContainer[] {
  if (!containers.some(isLost)) return containers;
  return containers.map((container) => {
    const { pod, spec, role, status } = container;
    const followsPod = pod.spec.restartPolicy === 'Always' && spec.restartPolicy === undefined;
    const startsOver = followsPod ? role !== 'ephemeral' : isLost(container);
    if (!startsOver) return container;
    const { name, image, imageID, restartCount } = status;
    const state = { waiting: { reason: 'ContainerCreating' } };
    const idle = { state, lastState: {}, ready: false, started: false };
    return { ...container, status: { name, image, imageID, restartCount, ...idle } };
  });
}

function isLost(container: SimulatedContainer): boolean {
  const exitCode = container.status.state?.terminated?.exitCode;
  const hasEnded = exitCode !== undefined && !isRestarted(container, exitCode);
  return container.process?.isLost === true && !hasEnded;
}
