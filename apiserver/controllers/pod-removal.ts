/**
 * Removes terminating pods that no kubelet will remove. A scheduled pod normally stays until its
 * node's kubelet deletes it, but here there may be no kubelet (k8s: the pod garbage collector does
 * this for deleted nodes). So a pod that is marked for deletion is removed
 *
 *   - at once, if its Node does not exist or is deleted later;
 *   - when its grace period ends, if the node has no Lease in `kube-node-lease`. A real or
 *     simulated kubelet holds such a Lease, and removes the pod itself.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isJsonObject } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { WorkQueue } from './framework';

/** Dependencies of the `pod-removal` controller. */
export interface PodRemovalOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
}

const WORKERS = 20;
const NODE_LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';

/** A pod that is marked for deletion and still exists. */
interface MarkedPod {
  readonly path: string;
  readonly uid: string;
  readonly node: string;
  readonly graceEndsMs: number;
}

/** The `pod-removal` controller. */
export class PodRemoval implements Controller {
  readonly #client: Loopback;
  readonly #clock: Clock;
  readonly #queue: WorkQueue;
  readonly #marked = new Map<string, MarkedPod>();

  constructor({ client, clock, logger }: PodRemovalOptions) {
    this.#client = client;
    this.#clock = clock;
    const work = (uid: string, signal: AbortSignal): Promise<void> => this.#end(uid, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  concerns({ group, resource }: ResourceDefinition): boolean {
    return group === '' && (resource === 'pods' || resource === 'nodes');
  }

  changed({ resource }: ResourceDefinition, { metadata, spec }: KubernetesObject): void {
    const { uid = '', name = '', namespace = '', deletionGracePeriodSeconds = 0 } = metadata;
    if (resource !== 'pods' || metadata.deletionTimestamp === undefined) return;
    // With no grace period, only finalizers hold the pod, and other controllers own those.
    if (deletionGracePeriodSeconds === 0) return;
    const node = isJsonObject(spec) ? (spec['nodeName'] as string) : '';
    // Counted from now: this clock may differ from the one that set the deletion timestamp.
    const graceEndsMs = this.#clock.monotonicMs() + deletionGracePeriodSeconds * 1000;
    const known = this.#marked.get(uid)?.graceEndsMs ?? graceEndsMs;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    this.#marked.set(uid, { path, uid, node, graceEndsMs: Math.min(known, graceEndsMs) });
    this.#queue.add(uid);
  }

  deleted({ resource }: ResourceDefinition, { metadata }: KubernetesObject): void {
    if (resource === 'pods') {
      this.#marked.delete(metadata.uid ?? '');
      return;
    }
    for (const { uid, node } of this.#marked.values()) {
      if (node === metadata.name) this.#queue.add(uid);
    }
  }

  listed({ resource }: ResourceDefinition, uids: ReadonlySet<string>): void {
    for (const uid of this.#marked.keys()) {
      if (resource === 'nodes') this.#queue.add(uid);
      else if (!uids.has(uid)) this.#marked.delete(uid);
    }
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #end(uid: string, signal: AbortSignal): Promise<void> {
    const pod = this.#marked.get(uid);
    if (pod === undefined) return;
    if (await this.#exists(`/api/v1/nodes/${pod.node}`, signal)) {
      const leftMs = pod.graceEndsMs - this.#clock.monotonicMs();
      if (leftMs > 0) {
        this.#queue.addAfter(uid, leftMs);
        return;
      }
      if (await this.#exists(`${NODE_LEASES}/${pod.node}`, signal)) return;
    }
    const body = { gracePeriodSeconds: 0, preconditions: { uid } };
    await this.#client.send({ method: 'DELETE', path: pod.path, body, signal });
  }

  async #exists(path: string, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#client.send({ method: 'GET', path, signal });
      return true;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return false;
      throw error;
    }
  }
}
