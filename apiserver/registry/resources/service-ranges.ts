/**
 * The addresses and node ports of services, by number. The lower end of each range is for those
 * that people choose; it is given away last (k8s: KEP-3070, calculateRangeOffset).
 */
import type { Random } from '../../../base/ports/random';

/** Things that services are given one of. */
export interface ServiceRange {
  /** The first of those that are usually given. */
  readonly first: number;
  readonly last: number;
  /** The first that may be asked for. */
  readonly lowest: number;
  nameOf(number: number): string;
}

const network = (10 << 24) + (96 << 16);

/** 10.96.0.0/12 without its first and last address (k8s: --service-cluster-ip-range of kubeadm). */
export const clusterAddresses: ServiceRange = {
  first: network + 257,
  last: network + 2 ** 20 - 2,
  lowest: network + 1,
  nameOf: (number) => [24, 16, 8, 0].map((shift) => (number >>> shift) & 0xff).join('.'),
};

/** k8s: --service-node-port-range */
export const nodePorts: ServiceRange = {
  first: 30_086,
  last: 32_767,
  lowest: 30_000,
  nameOf: String,
};

/** Whether an IPv4 address is one that services can have. */
export function isClusterAddress(address: string): boolean {
  const number = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  return number >= clusterAddresses.lowest && number <= clusterAddresses.last;
}

/** All of a range, from a drawn one on. */
export function* inDrawnOrder(range: ServiceRange, random: Random): Generator<string> {
  const size = range.last - range.first + 1;
  const start = random.below(size);
  for (let i = 0; i < size; i++) yield range.nameOf(range.first + ((start + i) % size));
  for (let number = range.lowest; number < range.first; number++) yield range.nameOf(number);
}
