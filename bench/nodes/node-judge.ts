/**
 * A real kube-controller-manager, and its verdict on the Nodes. One more Node stops renewing its
 * Lease when told to, so that "no Node became NotReady" cannot mean that it was not judging.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../cluster-test/launch/process-cluster';
import { runControllerManager } from '../../cluster-test/launch/programs';
import type { ApiCluster } from '../harness/api-cluster';
import { Connection } from './connection';
import { LEASES, microTime, readyNode } from './kubelet-load';

interface Node {
  readonly metadata: { readonly name: string };
  readonly status?: { readonly conditions?: readonly { type: string; status: string }[] };
}

/** Not an administrator, so that its priority levels apply. */
export const CONTROLLER_MANAGER = 'system:kube-controller-manager';

const CONTROL = 'control';
const NODES = '/api/v1/nodes';
const RENEW_INTERVAL_MS = 5_000;

/** Call `start`, later `abandonControlNode`, and `close`. */
export class NodeJudge {
  /** The end of its log, if the controller manager has exited, as it does without its Lease. */
  exitLog: string | undefined;
  readonly #cluster: ApiCluster;
  readonly #root: Connection;
  #renewal: NodeJS.Timeout | undefined;
  #stop: (() => Promise<void>) | undefined;

  constructor(cluster: ApiCluster) {
    this.#cluster = cluster;
    this.#root = new Connection(cluster.target('root'));
  }

  /** Resolves when its node lifecycle controller has registered a Node. */
  async start(flags: readonly string[]): Promise<void> {
    const renewal = (): object => ({ spec: { renewTime: microTime() } });
    await this.#root.send('POST', NODES, readyNode({ name: CONTROL }));
    await this.#root.send('POST', LEASES, { metadata: { name: CONTROL }, ...renewal() });
    this.#renewal = setInterval(
      () => void this.#root.send('PATCH', `${LEASES}/${CONTROL}`, renewal()),
      RENEW_INTERVAL_MS,
    );
    const owner = {
      teardown: () => undefined,
      fail: (_: string, { log }: { log: string }) => (this.exitLog = log),
    };
    this.#stop = runControllerManager(owner, this.#writeKubeconfig(), flags);
    const path = '/api/v1/events?limit=1&fieldSelector=reason%3DRegisteredNode';
    await eventually('the node lifecycle controller runs', async () => {
      if (this.exitLog !== undefined) throw new Error(`It has exited: ${this.exitLog}`);
      return (await this.#root.send('GET', path)).text.includes('RegisteredNode');
    });
  }

  abandonControlNode(): void {
    clearInterval(this.#renewal);
  }

  async isControlNodeNotReady(): Promise<boolean> {
    const { status, text } = await this.#root.send('GET', `${NODES}/${CONTROL}`);
    return status === 200 && !isReady(JSON.parse(text) as Node);
  }

  /** Counts the other Nodes. No client posts their status again, so NotReady would have stayed. */
  async notReadyNodes(): Promise<number> {
    const text = await eventually('the Nodes are listed', async () => {
      const response = await this.#root.send('GET', NODES);
      return response.status === 200 ? response.text : undefined;
    });
    const { items } = JSON.parse(text) as { items: Node[] };
    return items.filter((node) => node.metadata.name !== CONTROL && !isReady(node)).length;
  }

  async close(): Promise<void> {
    this.abandonControlNode();
    this.#root.close();
    await this.#stop?.();
  }

  #writeKubeconfig(): string {
    const { url, authority, token } = this.#cluster.target(CONTROLLER_MANAGER);
    const ca = Buffer.from(authority).toString('base64');
    const path = join(this.#cluster.directory, 'controller-manager.kubeconfig');
    const name = 'bench';
    const config = {
      'current-context': name,
      clusters: [{ name, cluster: { server: url, 'certificate-authority-data': ca } }],
      users: [{ name, user: { token } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
    };
    writeFileSync(path, JSON.stringify(config));
    return path;
  }
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}
