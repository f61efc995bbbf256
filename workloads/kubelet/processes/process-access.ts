/** Leads `exec`, `attach` and `portforward` to a Pod's processes, or says why it has none. */
import type { Pod } from '../../../apiserver/controllers';
import type { PodAccess } from '../../../apiserver/workbench-surface';
import { notImplemented } from '../../../apiserver/machinery/status';
import type { PodRuntime } from '../../pod-runtime';
import { containerStatusOf } from '../simulated-container';
import type { PodProcesses } from './pod-processes';

const REMEDY = 'Load its image with --image-archive, or map it with --image';

/** `find` returns the processes of a Pod in the current term. */
export function processAccess(
  runtime: PodRuntime,
  find: (pod: Pod) => PodProcesses | undefined,
): PodAccess {
  return {
    enter: (object, name) => {
      const pod = object as Pod;
      const run = find(pod)?.containers.get(name)?.runs[0];
      if (run?.entry !== undefined) return run.entry;
      if (runtime.level === 'shared') {
        throw notImplemented(
          'exec and attach are not supported at the image level "shared": they need bubblewrap',
        );
      }
      const status = containerStatusOf(pod, name);
      if (status?.state?.running === undefined || run?.containerId === status.containerID)
        return undefined;
      throw notImplemented(
        `exec and attach are not supported in container ${name}, which is simulated. ${REMEDY}`,
      );
    },
    portsOf: (object) => {
      const pod = object as Pod;
      const found = find(pod);
      const refusal = `pods/portforward is not supported for pod ${pod.metadata.name}`;
      if (found === undefined && pod.status.phase === 'Running') {
        throw notImplemented(`${refusal}, which is simulated. ${REMEDY}`);
      }
      if (found === undefined || found.hasEnded) return undefined;
      if (found.runs.some(({ holderUid }) => holderUid !== undefined)) {
        throw notImplemented(
          `${refusal}: without bubblewrap, another replica has the only process`,
        );
      }
      return (port) => found.connect(port, 'localhost');
    },
  };
}
