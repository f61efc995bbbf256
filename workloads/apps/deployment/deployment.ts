/** The Deployment controller: carries out the steps of `plan.ts` and records the status. */
import type { Clock } from '../../../base/ports/clock';
import {
  claimOwned,
  controllerOf,
  DEPLOYMENTS,
  isNamespaceTerminating,
  isPodTerminal,
  keyIn,
  PODS,
  REPLICA_SETS,
  sameStatus,
  watchChanges,
  type Client,
  type Controller,
  type Deployment,
  type DeploymentStatus,
  type Draft,
  type EventRecorder,
  type Lister,
  type Pod,
  type ReplicaSet,
  type Requeue,
} from '../../../apiserver/controllers';
import { isApiError, quoted } from '../../../apiserver/machinery/status';
import type { SimulationContext } from '../../context';
import { requeueAfter } from '../availability';
import { isAdvancing, planRollout } from './plan';
import { REVISION, rolloutOf } from './revisions';
import { sizeOf } from './sizes';
import { deadlineMs, deploymentStatus, failedStatus, type SyncResult } from './status';

export function deploymentController(context: SimulationContext): Controller {
  const deployments = context.lister(DEPLOYMENTS);
  const sets = context.lister(REPLICA_SETS);
  const reconciler = new DeploymentReconciler(context);
  // Recreate waits for terminating Pods, which a ReplicaSet's status may not count.
  const onPodEnd = watchChanges(PODS, (pod, next) => {
    if (pod === undefined || (next !== undefined && !isPodTerminal(next))) return [];
    const { namespace } = pod.metadata;
    const set = sets.get(keyIn(namespace, controllerOf(pod)?.name ?? ''));
    const key = keyIn(namespace, (set && controllerOf(set))?.name ?? '');
    return deployments.get(key)?.spec.strategy?.type === 'Recreate' ? [key] : [];
  });
  return {
    for: DEPLOYMENTS,
    owns: [REPLICA_SETS],
    watches: [onPodEnd],
    async reconcile(key) {
      const deployment = deployments.get(key);
      return deployment === undefined ? undefined : reconciler.reconcile(deployment);
    },
  };
}

class DeploymentReconciler {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #sets: Lister<ReplicaSet>;
  readonly #pods: Lister<Pod>;
  readonly #events: EventRecorder;
  readonly #countsTerminating: boolean;

  constructor(context: SimulationContext) {
    this.#client = context.client;
    this.#clock = context.clock;
    this.#sets = context.lister(REPLICA_SETS);
    this.#pods = context.lister(PODS);
    this.#events = context.recorder('deployment-controller');
    this.#countsTerminating = context.gates.isEnabled('DeploymentReplicaSetTerminatingReplicas');
  }

  async reconcile(deployment: Deployment): Promise<Requeue | undefined> {
    const rollout = rolloutOf(deployment, await claimOwned(this.#client, this.#sets, deployment));
    const plan = planRollout(rollout, ({ metadata }) => this.#pods.ownedBy(metadata.uid));
    if (plan.kind === 'adjust') {
      for (const { from, to } of plan.updates) {
        await this.#client.update(REPLICA_SETS, to);
        this.#announceSize(deployment, sizeOf(from), to);
      }
      for (const set of plan.deletions) await this.#client.delete(REPLICA_SETS, set);
      return this.#report(deployment, { kind: isAdvancing(rollout) ? 'advanced' : 'held' });
    }
    const { namespace, name = '' } = plan.set.metadata;
    if (this.#sets.get(keyIn(namespace, name)) === undefined) {
      await this.#create(deployment, plan.set);
      return this.#report(deployment, { kind: 'created', name });
    }
    // The name belongs to another template or owner. The count is part of the hash.
    const collisionCount = (deployment.status.collisionCount ?? 0) + 1;
    await this.#writeStatus(deployment, { ...deployment.status, collisionCount });
    return undefined;
  }

  async #create(deployment: Deployment, set: Draft<ReplicaSet>): Promise<void> {
    try {
      this.#announceSize(deployment, 0, await this.#client.create(REPLICA_SETS, set));
    } catch (error) {
      const isExpected = isApiError(error, 'AlreadyExists') || isNamespaceTerminating(error);
      if (isExpected || !isApiError(error)) throw error;
      const name = quoted(set.metadata.name ?? '');
      const message = `Failed to create new replica set ${name}: ${error.message}`;
      this.#events.warning(deployment, 'ReplicaSetCreateError', message);
      await this.#writeStatus(deployment, failedStatus(deployment, message, this.#clock.wallMs()));
      throw error;
    }
  }

  #announceSize(deployment: Deployment, before: number, set: ReplicaSet): void {
    if (sizeOf(set) === before) return;
    const direction = sizeOf(set) > before ? 'up' : 'down';
    const change = `from ${String(before)} to ${String(sizeOf(set))}`;
    const message = `Scaled ${direction} replica set ${set.metadata.name} ${change}`;
    this.#events.normal(deployment, 'ScalingReplicaSet', message);
  }

  async #report(deployment: Deployment, outcome: SyncResult): Promise<Requeue | undefined> {
    const rollout = rolloutOf(deployment, this.#sets.ownedBy(deployment.metadata.uid));
    const nowMs = this.#clock.wallMs();
    const { terminatingReplicas, ...rest } = deploymentStatus(rollout, outcome, nowMs);
    const status = this.#countsTerminating ? { ...rest, terminatingReplicas } : rest;
    await this.#writeStatus(deployment, status, rollout.current?.metadata.annotations?.[REVISION]);
    if (outcome.kind === 'held') return undefined;
    return requeueAfter(deadlineMs(deployment, status) - nowMs);
  }

  /** The revision goes through the status subresource too, where it raises no generation. */
  async #writeStatus(
    deployment: Deployment,
    status: DeploymentStatus,
    revision?: string,
  ): Promise<void> {
    let { metadata } = deployment;
    if (revision !== undefined && revision !== metadata.annotations?.[REVISION]) {
      metadata = { ...metadata, annotations: { ...metadata.annotations, [REVISION]: revision } };
    }
    if (metadata === deployment.metadata && sameStatus(status, deployment.status)) return;
    await this.#client.updateStatus(DEPLOYMENTS, { ...deployment, metadata, status });
  }
}
