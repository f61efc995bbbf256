/**
 * Decides which replica has the only process at the `shared` level.
 *
 * The first to start keeps it, also through crashes: a takeover would hide a crash loop. In a
 * rolling update, the older revision gives it up at once. If the new Pods showed the readiness of
 * the old process, the update would succeed before the new revision had run.
 */
import {
  controllerOf,
  keyIn,
  type Lister,
  type Pod,
  type ReplicaSet,
} from '../../../apiserver/controllers';
import { identityOf } from './container-launch';
import type { ContainerRun } from './container-run';
import type { PodProcesses } from './pod-processes';

const REVISION = 'deployment.kubernetes.io/revision';

/** Relates the Pods of one workload to each other. */
export class Replicas {
  readonly #replicaSets: Lister<ReplicaSet>;
  readonly #livePods: () => readonly PodProcesses[];

  /** `livePods` are those that may still start a process. */
  constructor(replicaSets: Lister<ReplicaSet>, livePods: () => readonly PodProcesses[]) {
    this.#replicaSets = replicaSets;
    this.#livePods = livePods;
  }

  /** The run whose readiness a standby shows. Undefined if the standby should try to start. */
  originalOf({ holderUid, spec }: ContainerRun): ContainerRun | undefined {
    const holder = this.#livePods().find(({ pod }) => pod.metadata.uid === holderUid);
    if (holder === undefined || this.successorOf(holder.pod, spec.name)) return undefined;
    const original = holder.containers.get(spec.name)?.runs[0];
    return original?.holderUid === undefined ? original : undefined;
  }

  /** A Pod of a newer revision that has begun to run this container, if only as a standby. */
  successorOf(pod: Pod, container: string): Pod | undefined {
    const { namespace, replicaOf } = identityOf(pod);
    return this.#livePods().find(
      (other) =>
        other.pod.metadata.namespace === namespace &&
        identityOf(other.pod).replicaOf === replicaOf &&
        this.#revisionOf(other.pod) > this.#revisionOf(pod) &&
        other.containers.get(container)?.runs[0] !== undefined,
    )?.pod;
  }

  /** `NaN` unless the Pod belongs to a Deployment. */
  #revisionOf(pod: Pod): number {
    const owner = controllerOf(pod);
    if (owner?.kind !== 'ReplicaSet') return NaN;
    const replicaSet = this.#replicaSets.get(keyIn(pod.metadata.namespace, owner.name));
    return Number(replicaSet?.metadata.annotations?.[REVISION]);
  }
}
