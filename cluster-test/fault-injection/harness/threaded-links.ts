/**
 * Runs a cluster's links on their own thread. All traffic between members passes through the
 * harness, which also generates and checks the load. Sharing that thread would stall the links for
 * seconds on a busy machine, an unintended fault.
 */
import { Worker } from 'node:worker_threads';
import { builtPath } from '../../../base/node/package-info';
import type { LinkOrder, OpenedWay } from './link-thread';
import type { MemberLinks } from '../../../testing/faults/faulty-cluster';
import type { Direction } from '../../../testing/faults/links';
import type { Flow } from '../../../testing/faults/relay';

/** Like `Links`, but calls take effect asynchronously, in order. */
export class ThreadedLinks implements MemberLinks {
  readonly #thread = new Worker(builtPath('cluster-test/fault-injection/harness/link-thread.ts'));
  readonly #opening = new Map<number, (port: number) => void>();
  #lastId = 0;

  constructor() {
    this.#thread.on('message', ({ id, port }: OpenedWay) => {
      this.#opening.get(id)?.(port);
      this.#opening.delete(id);
    });
  }

  open(dialler: string, listener: string, address: string): Promise<number> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      this.#opening.set(id, resolve);
      this.#order({ kind: 'open', id, dialler, listener, address });
    });
  }

  impose(directions: readonly Direction[], flow: Partial<Flow>): () => void {
    const id = ++this.#lastId;
    this.#order({ kind: 'impose', id, directions, flow });
    return () => this.#order({ kind: 'lift', id });
  }

  reset(one: string, other: string): void {
    this.#order({ kind: 'reset', one, other });
  }

  halfOpen(one: string, other: string): void {
    this.#order({ kind: 'halfOpen', one, other });
  }

  closeTo(listener: string): void {
    this.#order({ kind: 'closeTo', listener });
  }

  close(): void {
    void this.#thread.terminate();
  }

  #order(order: LinkOrder): void {
    this.#thread.postMessage(order);
  }
}
