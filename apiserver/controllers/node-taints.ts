/** Removes the not-ready taint, which admission puts on a new Node, once the Node is Ready. */
import { isNotReadyTaint } from '../admission';
import type { Loopback } from '../loopback';
import { objectsAt } from '../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import type { Controller, ControllerContext } from './controller';
import { getObject, isReady } from './objects';
import { objectPath } from './resource-table';
import { WorkQueue } from './framework';

const WORKERS = 8;

/** The `node-taints` controller. */
export class NodeTaints implements Controller {
  readonly #client: Loopback;
  readonly #queue: WorkQueue;

  constructor({ client, clock, logger }: ControllerContext) {
    this.#client = client;
    const work = (path: string, signal: AbortSignal): Promise<void> => this.#sync(path, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    return groupResourceName(resource) === 'nodes';
  }

  changed(resource: ResourceDefinition, node: KubernetesObject): void {
    if (hasStaleTaint(node)) this.#queue.add(objectPath(resource, node.metadata));
  }

  deleted(): void {
    // The controller keeps no state about a Node.
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #sync(path: string, signal: AbortSignal): Promise<void> {
    const node = await getObject(this.#client, path, signal);
    if (node === undefined || !hasStaleTaint(node)) return;
    const taints = objectsAt(node, 'spec', 'taints').filter((taint) => !isNotReadyTaint(taint));
    const body = {
      metadata: { resourceVersion: node.metadata.resourceVersion },
      spec: { taints: taints.length === 0 ? null : taints },
    };
    await this.#client.send({ method: 'PATCH', path, body, signal });
  }
}

function hasStaleTaint(node: KubernetesObject): boolean {
  return isReady(node) && objectsAt(node, 'spec', 'taints').some(isNotReadyTaint);
}
