/**
 * Addresses of simulated Pods and Nodes, from the range that RFC 2544 reserves for benchmarks,
 * unless a Node has its own. The API server never dials them.
 */
import { isPodTerminal, keyOf, type Lister, type Pod } from '../../apiserver/controllers';
import { podCidrOf, type NodeOptions } from '../node-options';
import { nodeNumber } from '../simulated-node';
import { digestOf } from './container-id';

/** The hosts of a /24, without its network and broadcast addresses. */
const SUBNET_HOSTS = 254;
const POD_ADDRESSES = 256 * SUBNET_HOSTS;
/** Half of 198.19.0.0/17 for the Nodes that the simulation registers, half for labelled ones. */
const NODE_ADDRESSES = 64 * SUBNET_HOSTS;

/** A simulated Node's address. */
export function nodeIp(name: string): string {
  const number = nodeNumber(name);
  const index = number === undefined ? NODE_ADDRESSES + hashOf(name, NODE_ADDRESSES) : number - 1;
  return addressAt('198.19', index);
}

/**
 * Allocates addresses in the range of the Pod's Node, or else anywhere in 198.18.0.0/16. The first
 * search starts at a hash of the Pod's uid, so that no cursor has to be stored.
 */
export class PodIps {
  readonly #usersOf: (ip: string) => readonly Pod[];
  /** Addresses that may not be in their Pod's status yet, by the Pod's key. */
  readonly #reserved = new Map<string, string>();
  /** By range. Addresses are taken in turn, so a replacement does not get its predecessor's. */
  readonly #cursors = new Map<string, number>();
  readonly #nodes: NodeOptions | undefined;

  constructor(pods: Lister<Pod>, nodes: NodeOptions | undefined) {
    this.#nodes = nodes;
    this.#usersOf = pods.index('pod-ip', (pod) =>
      pod.status.podIP === undefined || isPodTerminal(pod) ? [] : [pod.status.podIP],
    );
  }

  /** Reserves a free address until {@link release}; undefined if there is none. */
  reserve(pod: Pod): string | undefined {
    this.release(pod);
    const reserved = new Set(this.#reserved.values());
    for (const ip of this.#candidates(pod)) {
      if (reserved.has(ip) || this.#usersOf(ip).length > 0) continue;
      this.#reserved.set(keyOf(pod), ip);
      return ip;
    }
    return undefined;
  }

  /** To be called when the lister shows the outcome of the status write. */
  release(pod: Pod): void {
    this.#reserved.delete(keyOf(pod));
  }

  *#candidates({ metadata, spec }: Pod): Iterable<string> {
    const first = hashOf(metadata.uid, POD_ADDRESSES);
    const range = podCidrOf(this.#nodes, spec.nodeName);
    // On a cluster, the first host of a Node's range is its gateway.
    const size = SUBNET_HOSTS - 1;
    for (let tried = 0; range !== undefined && tried < size; tried++) {
      const index = (this.#cursors.get(range) ?? first) % size;
      this.#cursors.set(range, index + 1);
      yield range.replace('0/24', String(index + 2));
    }
    for (let offset = 0; offset < POD_ADDRESSES; offset++)
      yield addressAt('198.18', (first + offset) % POD_ADDRESSES);
  }
}

function hashOf(text: string, range: number): number {
  return Number.parseInt(digestOf(text).slice(0, 8), 16) % range;
}

function addressAt(prefix: string, index: number): string {
  return `${prefix}.${Math.floor(index / SUBNET_HOSTS)}.${(index % SUBNET_HOSTS) + 1}`;
}
