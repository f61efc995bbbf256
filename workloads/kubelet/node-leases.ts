/** The Leases of simulated Nodes. */
import { delay } from '../../base/ports/clock';
import { keyIn, LEASES, type Lease, type Lister, type Node } from '../../apiserver/controllers';
import { formatMicroTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';

/** Where a kubelet holds its Lease. */
export const LEASE_NAMESPACE = 'kube-node-lease';
const LEASE_SECONDS = 40;
const HEARTBEAT_MS = 10_000;

/**
 * The `node-lifecycle` controller needs no heartbeats, so Leases are renewed only without it, for a
 * real kube-controller-manager. That follows real time: advancing the clock causes no renewals.
 */
export class NodeLeases {
  readonly #context: SimulationContext;
  readonly #leases: Lister<Lease>;
  /** The Nodes that have renewed their Lease since the last heartbeat. */
  readonly #renewed = new Set<string>();
  readonly #isRenewing: boolean;
  /** Whether Nodes get Leases. A Lease tells `pod-removal` to leave deleted Pods to the kubelet. */
  readonly #isWanted: boolean;

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#leases = context.lister(LEASES);
    this.#isRenewing = context.workloads.controllers?.includes('node-lifecycle') === false;
    this.#isWanted =
      this.#isRenewing || context.workloads.controllers?.includes('kubelet') !== false;
    if (this.#isRenewing) void this.#beat();
  }

  /** Creates the Node's Lease, or renews it if that is due. */
  async hold({ metadata: { name, uid } }: Node): Promise<void> {
    const { client, clock } = this.#context;
    const lease = this.#leases.get(keyIn(LEASE_NAMESPACE, name));
    if (!this.#isWanted) {
      if (lease !== undefined) await client.delete(LEASES, lease);
      return;
    }
    if (lease !== undefined && (!this.#isRenewing || this.#renewed.has(name))) return;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name, uid }];
    const draft = {
      metadata: { ...lease?.metadata, namespace: LEASE_NAMESPACE, name, ownerReferences },
      spec: {
        holderIdentity: name,
        leaseDurationSeconds: LEASE_SECONDS,
        renewTime: formatMicroTime(clock.wallMs()),
      },
    };
    await (lease === undefined ? client.create(LEASES, draft) : client.update(LEASES, draft));
    this.#renewed.add(name);
  }

  async #beat(): Promise<void> {
    const { realClock, signal, queue } = this.#context;
    while (!signal.aborted) {
      await delay(realClock, HEARTBEAT_MS, signal);
      for (const name of this.#renewed) queue.add(name);
      this.#renewed.clear();
    }
  }
}
