/** The DaemonSet controller: carries out the steps of `plan.ts` and records the status. */
import {
  claimOwned,
  CONTROLLER_REVISIONS,
  createPod,
  DAEMON_SETS,
  deletePod,
  isNamespaceTerminating,
  keyOf,
  NODES,
  PODS,
  sameStatus,
  watchChanges,
  type Client,
  type Controller,
  type DaemonSet,
  type EventRecorder,
  type Node,
  type Pod,
} from '../../../apiserver/controllers';
import { sameJson } from '../../../apiserver/machinery/json';
import type { SimulationContext } from '../../context';
import { requeueAfter, untilAvailableMs } from '../availability';
import { recordTemplate } from '../history';
import { BURST_PODS_MAX, collectChanges, runAll } from '../pacing';
import { FailureBackoff } from './failure-backoff';
import { newPod, targetNodeOf } from './placement';
import {
  daemonSetStatus,
  expiredRevisions,
  finishedPods,
  hashOf,
  planPods,
  type Observation,
} from './plan';

/** The `daemonset` controller. */
export function daemonSetController(context: SimulationContext): Controller {
  const { client, clock } = context;
  const sets = context.lister(DAEMON_SETS);
  const nodes = context.lister(NODES);
  const pods = context.lister(PODS);
  const revisions = context.lister(CONTROLLER_REVISIONS);
  const daemons = new Daemons(context);

  async function report(before: Observation): Promise<void> {
    const { set } = before;
    const observed = { ...before, pods: pods.ownedBy(set.metadata.uid) };
    const status = daemonSetStatus(observed);
    if (!sameStatus(status, set.status)) await client.updateStatus(DAEMON_SETS, { ...set, status });
    for (const each of expiredRevisions(observed)) await client.delete(CONTROLLER_REVISIONS, each);
  }

  return {
    for: DAEMON_SETS,
    owns: [PODS, CONTROLLER_REVISIONS],
    watches: [
      watchChanges(NODES, (previous, current) =>
        fitsAlike(previous, current) ? [] : sets.all().map(keyOf),
      ),
    ],
    async reconcile(key) {
      await collectChanges(context.realClock, nodes.size);
      const set = sets.get(key);
      if (set === undefined || set.metadata.deletionTimestamp !== undefined) {
        daemons.forget(key);
        return undefined;
      }
      const history = await recordTemplate(context, revisions, set);
      const owned = await claimOwned(client, pods, set);
      const observed = { set, nodes: nodes.all(), pods: owned, history, nowMs: clock.wallMs() };
      const availability = {
        minReadySeconds: set.spec.minReadySeconds ?? 0,
        nowMs: observed.nowMs,
      };
      try {
        const backoffMs = await daemons.advance(observed);
        return requeueAfter(Math.min(backoffMs, untilAvailableMs(owned, availability)));
      } catch (error) {
        if (isNamespaceTerminating(error)) return undefined;
        throw error;
      } finally {
        await report(observed);
      }
    },
  };
}

/** Whether a change of a Node cannot change which DaemonSets fit it. */
function fitsAlike(previous: Node | undefined, current: Node | undefined): boolean {
  if (previous === undefined || current === undefined) return false;
  return (
    sameJson(previous.metadata.labels, current.metadata.labels) &&
    sameJson(previous.spec.taints, current.spec.taints)
  );
}

/** Creates and deletes the Pods of DaemonSets. */
class Daemons {
  readonly #client: Client;
  readonly #events: EventRecorder;
  readonly #backoffs = new Map<
    string,
    { readonly version: string; readonly backoff: FailureBackoff }
  >();

  constructor(context: SimulationContext) {
    this.#client = context.client;
    this.#events = context.recorder('daemonset-controller');
  }

  /** Takes the next step. Returns the time until a failed Pod may be replaced, or Infinity. */
  async advance(observed: Observation): Promise<number> {
    const { set, history, nowMs } = observed;
    const { creations, deletions } = planPods(observed);
    const doomed = deletions.slice(0, BURST_PODS_MAX);
    let soonestMs = Infinity;
    for (const pod of finishedPods(observed)) {
      const node = targetNodeOf(pod) ?? '';
      const waitMs = pod.status.phase === 'Failed' ? this.#backoffOf(set).admit(node, nowMs) : 0;
      if (waitMs > 0) {
        soonestMs = Math.min(soonestMs, waitMs);
        continue;
      }
      this.#announceEnd(set, pod, node);
      doomed.push(pod);
    }
    await runAll(doomed.map((pod) => () => deletePod(this.#client, this.#events, set, pod)));
    const drafts = creations
      .slice(0, BURST_PODS_MAX)
      .map((node) => newPod(set, { node, hash: hashOf(history) }));
    await runAll(drafts.map((pod) => () => createPod(this.#client, this.#events, set, pod)));
    return soonestMs;
  }

  /** Drops what is remembered about a deleted set. */
  forget(key: string): void {
    this.#backoffs.delete(key);
  }

  /** The set's failure backoff. A new generation may be the fix, so it starts without delays. */
  #backoffOf(set: DaemonSet): FailureBackoff {
    const version = `${set.metadata.uid}/${String(set.metadata.generation)}`;
    const known = this.#backoffs.get(keyOf(set));
    if (known?.version === version) return known.backoff;
    const backoff = new FailureBackoff();
    this.#backoffs.set(keyOf(set), { version, backoff });
    return backoff;
  }

  #announceEnd(set: DaemonSet, pod: Pod, node: string): void {
    const subject = `daemon pod ${keyOf(pod)} on node ${node}`;
    if (pod.status.phase === 'Failed') {
      this.#events.warning(set, 'FailedDaemonPod', `Found failed ${subject}, will try to kill it`);
    } else {
      this.#events.normal(
        set,
        'SucceededDaemonPod',
        `Found succeeded ${subject}, will try to delete it`,
      );
    }
  }
}
