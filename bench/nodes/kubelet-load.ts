/**
 * What the kubelets of a large cluster send. Each Node watches its Pods and renews its Lease every
 * 10 s, and a Pod's status changes with every tenth renewal. The rate does not yield to a slow
 * server, and a renewal's latency counts from when it was due.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { TokenUser } from '../../cluster-test/launch/kube-apiserver';
import type { ApiTarget } from '../harness/api-cluster';
import { percentile, runLoad } from '../harness/workload';
import { Connection, WRITE_TIMEOUT_MS } from './connection';
import { PodWatch, type Pod, type WatchCounts } from './pod-watch';

/** How many objects the cluster has, and how often they change. */
export interface ClusterSize {
  readonly nodes: number;
  readonly pods: number;
}

/** What the clients saw during one `run`. */
export interface PhaseResult {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
  /** Renewals and status changes that were due. */
  readonly writes: number;
  /** Renewals whose first attempt failed. */
  readonly failedRenewals: number;
  /** Status changes and metadata lists that failed. */
  readonly failedOthers: number;
  /** The p99 of the time from when a renewal was due until this process sent it. */
  readonly sendDelayMs: number;
}

interface Lease {
  readonly metadata: object;
  readonly spec: object;
}

/** The Nodes share these connections, each with a user of its own. */
const CONNECTIONS = 100;
const CONTROLLER = 'controller';
/** A kubelet's default. */
export const RENEW_SECONDS = 10;
const RENEW_ATTEMPTS = 5;
const RENEWALS_PER_STATUS = 10;
const SETUP_IN_FLIGHT = 50;
export const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const PODS = '/api/v1/namespaces/default/pods';
const METADATA_LIST =
  'application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

/** The users of the connections. */
export const KUBELETS = Array.from({ length: CONNECTIONS }, (_, index) => `kubelet-${index}`);

/** The users that the cluster must know. The group gives kubelets their priority levels. */
export const LOAD_USERS: readonly TokenUser[] = [
  { name: CONTROLLER, uid: '', groups: [] },
  ...KUBELETS.map((name) => ({ name, uid: '', groups: ['system:nodes'] })),
];

/** Call `fill`, `watch`, then `run` for each phase, and `close`. */
export class KubeletLoad {
  readonly watches: WatchCounts = { open: 0, closed: 0, resumed: 0, relists: 0 };
  readonly #size: ClusterSize;
  readonly #root: Connection;
  readonly #controller: Connection;
  readonly #kubelets: readonly Connection[];
  readonly #leases: Lease[] = [];
  /** By Pod, the number of the last status change that was acknowledged, and that a watch saw. */
  readonly #written = new Map<string, number>();
  readonly #seen = new Map<string, number>();
  readonly #stop = new AbortController();
  /** By Node, when its last renewal was acknowledged. */
  readonly #renewedMs = new Map<number, number>();
  readonly #renewing = new Map<number, Promise<boolean>>();
  #longestGapMs = 0;
  #renewals = 0;

  constructor(target: (user: string) => ApiTarget, size: ClusterSize) {
    this.#size = size;
    this.#root = new Connection(target('root'));
    this.#controller = new Connection(target(CONTROLLER));
    this.#kubelets = KUBELETS.map((user) => new Connection(target(user)));
  }

  /** Creates the Nodes, their Leases and the Pods. */
  async fill({ areNodesReady = false } = {}): Promise<void> {
    const { nodes, pods } = this.#size;
    // Only a controller would create it, and kube-apiserver has none.
    const account = { metadata: { name: 'default' } };
    await this.#root.send('POST', '/api/v1/namespaces/default/serviceaccounts', account);
    await times(nodes, async (node) => {
      const name = `n${node}`;
      const metadata = { name, labels: { zone: `z${node % 3}` } };
      await this.#create('/api/v1/nodes', areNodesReady ? readyNode(metadata) : { metadata });
      const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime: microTime() };
      const created = await this.#create(LEASES, { metadata: { name }, spec });
      this.#leases[node] = JSON.parse(created) as Lease;
    });
    await times(pods, async (pod) => {
      await this.#create(PODS, podOf(pod, nodes));
    });
  }

  /** Resolves when every Node watches its Pods. */
  async watch(): Promise<void> {
    const onPod = ({ metadata, status }: Pod): void => {
      if (status?.message !== undefined) this.#seen.set(metadata.name, Number(status.message));
    };
    const shared = { counts: this.watches, onPod, signal: this.#stop.signal };
    await times(this.#size.nodes, (node) =>
      new PodWatch({ ...shared, connection: this.#connectionOf(node), node: `n${node}` }).start(),
    );
  }

  /** Sends the load. With `hasLists`, a controller also lists all Pods' metadata once a round. */
  async run(seconds: number, { hasLists = false } = {}): Promise<PhaseResult> {
    const { nodes } = this.#size;
    const gapMs = (RENEW_SECONDS * 1000) / nodes;
    const renewals: Promise<boolean>[] = [];
    const changes: Promise<boolean>[] = [];
    const lists: Promise<boolean>[] = [];
    const latenciesMs: number[] = [];
    const delaysMs: number[] = [];
    const startMs = performance.now();
    for (let step = 0; step * gapMs < seconds * 1000; step++) {
      const dueMs = startMs + step * gapMs;
      for (let nowMs = performance.now(); nowMs < dueMs; nowMs = performance.now()) {
        await sleep(Math.ceil(dueMs - nowMs));
      }
      delaysMs.push(performance.now() - dueMs);
      const turn = this.#renewals++;
      renewals.push(
        this.#renewUnlessBusy(turn % nodes).finally(() =>
          latenciesMs.push(performance.now() - dueMs),
        ),
      );
      if (turn % RENEWALS_PER_STATUS === 0) changes.push(this.#change(turn / RENEWALS_PER_STATUS));
      if (hasLists && step % nodes === 0) lists.push(this.#listMetadata());
    }
    const failedRenewals = await countFailures(renewals);
    const failedOthers = await countFailures([...changes, ...lists]);
    for (const values of [latenciesMs, delaysMs]) values.sort((a, b) => a - b);
    return {
      p50Ms: percentile(latenciesMs, 0.5),
      p99Ms: percentile(latenciesMs, 0.99),
      slowestMs: percentile(latenciesMs, 1),
      writes: renewals.length + changes.length,
      failedRenewals,
      failedOthers,
      sendDelayMs: percentile(delaysMs, 0.99),
    };
  }

  /** Sends the same mix as fast as it is served. Resolves with the renewals per second. */
  async saturate(seconds: number, inFlight: number): Promise<number> {
    let renewed = 0;
    const renewNext = async (): Promise<void> => {
      const turn = this.#renewals++;
      if (await this.#renewUnlessBusy(turn % this.#size.nodes)) renewed++;
      if (turn % RENEWALS_PER_STATUS === 0) await this.#change(turn / RENEWALS_PER_STATUS);
    };
    const startMs = performance.now();
    await runLoad(renewNext, { seconds, inFlight });
    return (1000 * renewed) / (performance.now() - startMs);
  }

  /** Counts the Pods whose last status change has not reached their Node within `withinMs`. */
  async stalePods(withinMs: number): Promise<number> {
    const endMs = performance.now() + withinMs;
    for (;;) {
      const stale = [...this.#written].filter(([pod, last]) => (this.#seen.get(pod) ?? -1) < last);
      if (stale.length === 0 || performance.now() >= endMs) return stale.length;
      await sleep(50);
    }
  }

  /** The longest time between two renewals of a Node since the last call, or since its last one. */
  takeLongestGapMs(): number {
    let longestMs = this.#longestGapMs;
    for (const ms of this.#renewedMs.values())
      longestMs = Math.max(longestMs, performance.now() - ms);
    this.#longestGapMs = 0;
    return longestMs;
  }

  close(): void {
    this.#stop.abort();
    for (const connection of [this.#root, this.#controller, ...this.#kubelets]) connection.close();
  }

  #connectionOf(node: number): Connection {
    return this.#kubelets[node % CONNECTIONS] as Connection;
  }

  async #create(path: string, object: object): Promise<string> {
    const { status, text } = await this.#root.send('POST', path, object);
    if (status !== 201) throw new Error(`POST ${path} returned status ${status}: ${text}`);
    return text;
  }

  /** A kubelet has one renewal in flight. One that is due meanwhile ends with it, as a failure. */
  #renewUnlessBusy(node: number): Promise<boolean> {
    const running = this.#renewing.get(node);
    if (running !== undefined) return running.then(() => false);
    const renewal = this.#renew(node).finally(() => this.#renewing.delete(node));
    this.#renewing.set(node, renewal);
    return renewal;
  }

  /** Retries as a kubelet does. Resolves with whether the first attempt succeeded. */
  async #renew(node: number): Promise<boolean> {
    const connection = this.#connectionOf(node);
    const path = `${LEASES}/n${node}?timeout=${WRITE_TIMEOUT_MS / 1000}s`;
    for (let attempt = 0; attempt < RENEW_ATTEMPTS && !this.#stop.signal.aborted; attempt++) {
      const lease = this.#leases[node] as Lease;
      const renewed = { ...lease, spec: { ...lease.spec, renewTime: microTime() } };
      const endMs = performance.now() + WRITE_TIMEOUT_MS;
      const response = await connection.send('PUT', path, renewed);
      const waitMs = Math.min(response.retryAfterMs, endMs - performance.now());
      if (waitMs > 0) await sleep(waitMs);
      const latest = response.status === 409 ? await connection.send('GET', path) : response;
      if (latest.status === 200) this.#leases[node] = JSON.parse(latest.text) as Lease;
      if (response.status !== 200) continue;
      const nowMs = performance.now();
      this.#longestGapMs = Math.max(
        this.#longestGapMs,
        nowMs - (this.#renewedMs.get(node) ?? nowMs),
      );
      this.#renewedMs.set(node, nowMs);
      return attempt === 0;
    }
    return false;
  }

  async #change(sequence: number): Promise<boolean> {
    const pod = sequence % this.#size.pods;
    const connection = this.#connectionOf(pod % this.#size.nodes);
    const patch = { status: { message: String(sequence) } };
    const { status } = await connection.send('PATCH', `${PODS}/p${pod}/status`, patch);
    if (status === 200) this.#written.set(`p${pod}`, sequence);
    return status === 200;
  }

  async #listMetadata(): Promise<boolean> {
    return (await this.#controller.download('/api/v1/pods', METADATA_LIST)) === 200;
  }
}

async function times(count: number, work: (index: number) => Promise<void>): Promise<void> {
  await runLoad(work, { requests: count, inFlight: SETUP_IN_FLIGHT });
}

async function countFailures(outcomes: readonly Promise<boolean>[]): Promise<number> {
  return (await Promise.all(outcomes)).filter((hasSucceeded) => !hasSucceeded).length;
}

/** A Node as a kubelet registers it once it is ready. */
export function readyNode(metadata: object): object {
  const lastHeartbeatTime = new Date().toISOString();
  return {
    metadata,
    status: { conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime }] },
  };
}

/** The present time, as a Lease has it. */
export function microTime(): string {
  return new Date().toISOString().replace('Z', '000Z');
}

function podOf(pod: number, nodes: number): object {
  const env = ['A', 'B', 'C', 'D', 'E', 'F'].map((name) => ({ name, value: 'v' }));
  return {
    metadata: { name: `p${pod}`, labels: { app: `a${pod % 500}` } },
    spec: {
      nodeName: `n${pod % nodes}`,
      containers: [{ name: 'c', image: 'i', ports: [{ containerPort: 80 }], env }],
    },
  };
}
