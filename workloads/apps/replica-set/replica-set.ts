/** The ReplicaSet and ReplicationController controllers, which differ only in their selector. */
import type { Clock } from '../../../base/ports/clock';
import {
  claimOwned,
  controllerOf,
  createPod,
  deletePod,
  isNamespaceTerminating,
  isPodActive,
  kindOf,
  podFromTemplate,
  PODS,
  REPLICA_SETS,
  sameStatus,
  settleAll,
  slowStart,
  type Client,
  type Controller,
  type EventRecorder,
  type Kind,
  type Lister,
  type Pod,
  type ReplicaSet,
  type ReplicationController,
  type Requeue,
} from '../../../apiserver/controllers';
import { isApiError } from '../../../apiserver/machinery/status';
import type { SimulationContext } from '../../context';
import { oversizeError } from '../../pod-limit';
import { requeueAfter, untilAvailableMs } from '../availability';
import { BURST_PODS_MAX, collectChanges } from '../pacing';
import { inDeletionOrder } from './deletion-order';
import { replicaSetStatus, type ReplicaFailure } from './status';

const REPLICATION_CONTROLLERS = kindOf<ReplicationController>(
  'v1',
  'ReplicationController',
  'replicationcontrollers',
);

type AnySet = ReplicaSet | ReplicationController;

/** The `replicaset` controller. */
export function replicaSetController(context: SimulationContext): Controller {
  return controllerFor(context, REPLICA_SETS, 'replicaset-controller');
}

/** The `replicationcontroller` controller. */
export function replicationController(context: SimulationContext): Controller {
  return controllerFor(context, REPLICATION_CONTROLLERS, 'replication-controller');
}

function controllerFor(
  context: SimulationContext,
  kind: Kind<AnySet>,
  component: string,
): Controller {
  const reconciler = new ReplicaSetReconciler(context, kind, component);
  return { for: kind, owns: [PODS], reconcile: (key) => reconciler.reconcile(key) };
}

/** A Pod that has ended stays with its owner, but is not adopted. */
function isCandidate(pod: Pod): boolean {
  return isPodActive(pod) || controllerOf(pod) !== undefined;
}

class ReplicaSetReconciler {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #realClock: Clock;
  readonly #kind: Kind<AnySet>;
  readonly #sets: Lister<AnySet>;
  readonly #pods: Lister<Pod>;
  readonly #events: EventRecorder;
  readonly #countsTerminating: boolean;

  constructor(context: SimulationContext, kind: Kind<AnySet>, component: string) {
    this.#client = context.client;
    this.#clock = context.clock;
    this.#realClock = context.realClock;
    this.#kind = kind;
    this.#sets = context.lister(kind);
    this.#pods = context.lister(PODS);
    this.#events = context.recorder(component);
    this.#countsTerminating =
      kind === REPLICA_SETS && context.gates.isEnabled('DeploymentReplicaSetTerminatingReplicas');
  }

  async reconcile(key: string): Promise<Requeue | undefined> {
    await collectChanges(this.#realClock, this.#sets.get(key)?.status.replicas ?? 0);
    const set = this.#sets.get(key);
    if (set === undefined) return undefined;
    const owned = await claimOwned(this.#client, this.#pods, set, isCandidate);
    const active = owned.filter(isPodActive);
    const replicas = set.spec.replicas ?? 1;
    const missing = set.metadata.deletionTimestamp === undefined ? replicas - active.length : 0;
    const oversize = missing > 0 ? oversizeError(replicas) : undefined;
    if (oversize !== undefined) {
      // Only a change of the set can help, so there is nothing to retry.
      this.#events.warning(set, 'FailedCreate', `Error creating: ${oversize.message}`);
      return this.#report(set, { reason: 'FailedCreate', message: oversize.message });
    }
    try {
      if (missing > 0) await this.#create(set, Math.min(missing, BURST_PODS_MAX));
      if (missing < 0) await this.#delete(set, active, Math.min(-missing, BURST_PODS_MAX));
    } catch (error) {
      if (!isApiError(error)) throw error;
      if (isNamespaceTerminating(error)) return this.#report(set, undefined);
      const reason = missing > 0 ? 'FailedCreate' : 'FailedDelete';
      await this.#report(set, { reason, message: error.message });
      throw error;
    }
    return this.#report(set, undefined);
  }

  async #create(set: AnySet, count: number): Promise<void> {
    const pod = podFromTemplate(set, set.spec.template ?? {});
    await slowStart(count, () => createPod(this.#client, this.#events, set, pod));
  }

  async #delete(set: AnySet, active: readonly Pod[], count: number): Promise<void> {
    const owner = controllerOf(set);
    const family = owner === undefined ? [] : this.#sets.ownedBy(owner.uid);
    const neighbours = family
      .flatMap(({ metadata }) => this.#pods.ownedBy(metadata.uid))
      .filter(isPodActive);
    const pods = inDeletionOrder(active, { neighbours, nowMs: this.#clock.wallMs() });
    await settleAll(
      pods.slice(0, count).map((pod) => deletePod(this.#client, this.#events, set, pod)),
    );
  }

  async #report(set: AnySet, failure: ReplicaFailure | undefined): Promise<Requeue | undefined> {
    const pods = this.#pods.ownedBy(set.metadata.uid);
    const nowMs = this.#clock.wallMs();
    const status = replicaSetStatus(set, { pods, failure, nowMs }, this.#countsTerminating);
    if (!sameStatus(status, set.status))
      await this.#client.updateStatus(this.#kind, { ...set, status });
    return requeueAfter(
      untilAvailableMs(pods, { minReadySeconds: set.spec.minReadySeconds ?? 0, nowMs }),
    );
  }
}
