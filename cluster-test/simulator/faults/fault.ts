/**
 * Faults as plain data, drawn from a seed or listed in a saved schedule. Each fault contains all
 * its random choices, so that removing one does not change the others.
 */
import type { Random } from '../../../base/ports/random';
import type { LinkDeed } from '../../../base/test-support/simulator/broken-links';
import { drawRot, type Rot } from './rot';
import type { SimNetworkConditions } from '../../../base/test-support/simulator/network-conditions';
import { FAULT_KINDS, type FaultKind, type NetworkFault, type Swarm } from './swarm';

/** A fault on one direction of a link, identified by process names. */
export type LinkFault = readonly [kind: LinkDeed, from: string, to: string];

/** Kinds that break links. */
export type LinksKind =
  'partition' | 'isolate' | 'oneWay' | 'clog' | 'cutClient' | 'slowLink' | 'fullLink';

/** A fault without its timing. */
export type FaultDeed =
  /** Kills a process; `powerCut` also loses unsynced data. */
  | { readonly kind: 'kill' | 'powerCut'; readonly member: string }
  /** Cuts the power of all members at once; each has its own downtime. */
  | { readonly kind: 'powerCutAll'; readonly awayMs: Readonly<Record<string, number>> }
  /** Crashes the member at its `after`-th step, disk change or granted vote from now. */
  | {
      readonly kind: 'crashAtWrite' | 'crashAtStep' | 'crashAfterVote';
      readonly member: string;
      readonly after: number;
      readonly isPowerCut: boolean;
    }
  | { readonly kind: 'pause'; readonly member: string }
  /** Crashes the first member to apply the next configuration change, `afterMs` later. */
  | { readonly kind: 'crashAfterChange'; readonly afterMs: number }
  /** Cuts all power at the `after`-th write or flush of this member's engine from now. */
  | {
      readonly kind: 'powerCutAllAtWrite';
      readonly member: string;
      readonly after: number;
      readonly awayMs: number;
    }
  /** Cuts all links between members for `awayMs`. */
  | { readonly kind: 'blackout'; readonly awayMs: number }
  /** Makes the current leader transfer leadership. */
  | { readonly kind: 'transfer' }
  | {
      readonly kind: LinksKind;
      readonly links: readonly LinkFault[];
    }
  /** Links that break and heal again and again. */
  | { readonly kind: 'flapping'; readonly links: readonly LinkFault[]; readonly everyMs: number }
  /** Changes the conditions of all links for a while. */
  | { readonly kind: NetworkFault; readonly conditions: Partial<SimNetworkConditions> }
  | {
      readonly kind: 'slowDisk' | 'slowEngine';
      readonly member: string;
      readonly latencyMaxMs: number;
    }
  /** Fails this many writes of an incoming snapshot. */
  | { readonly kind: 'snapshotSink'; readonly member: string; readonly times: number }
  /** A log read returns stale data. */
  | { readonly kind: 'staleRead'; readonly member: string; readonly where: number }
  /** The next sync, read or write fails. */
  | { readonly kind: 'failedSync'; readonly member: string }
  | { readonly kind: 'ioError'; readonly member: string; readonly operation: 'read' | 'write' }
  | { readonly kind: 'noSpace'; readonly member: string; readonly bytesLeft: number }
  /** Kills the process and damages its log or engine before the restart. */
  | { readonly kind: 'logRot'; readonly member: string; readonly rot: Rot }
  | {
      readonly kind: 'engineRot';
      readonly member: string;
      readonly where: number;
      readonly bit: number;
    }
  | { readonly kind: 'engineHole'; readonly member: string; readonly where: number }
  /** Each event of the process takes `costMs`. */
  | { readonly kind: 'slowCpu'; readonly member: string; readonly costMs: number }
  | { readonly kind: 'drift'; readonly member: string; readonly rate: number }
  | { readonly kind: 'wallJump'; readonly member: string; readonly ms: number };

/** One fault of a schedule. */
export type Fault = FaultDeed & {
  readonly atMs: number;
  /** The duration of the fault, or the downtime of a crashed member. */
  readonly lastsMs: number;
};

/** The names of the processes that faults can affect. */
export interface FaultTargets {
  readonly members: readonly string[];
  readonly clients: readonly string[];
}

/** Draws an exponentially distributed delay, capped at eight times the mean. */
export function drawDelay(random: Random, meanMs: number): number {
  const ms = -Math.log(1 - random.unit()) * meanMs;
  return Math.max(0.01, Math.min(ms, meanMs * 8));
}

/** Draws a fault by the swarm's weights; undefined if the draw would have no effect. */
export function drawFault(
  random: Random,
  swarm: Swarm,
  targets: FaultTargets,
  atMs: number,
): Fault | undefined {
  const sum = FAULT_KINDS.reduce((total, kind) => total + swarm.weights[kind], 0);
  let left = random.unit() * sum;
  const kind = FAULT_KINDS.find((each) => (left -= swarm.weights[each]) < 0);
  if (kind === undefined) return undefined;
  const lastsMs = drawDelay(random, swarm.faultLastsMs);
  const deed = drawDeed(kind, random, swarm, targets);
  return deed === undefined ? undefined : { ...deed, atMs, lastsMs };
}

function drawDeed(
  kind: FaultKind,
  random: Random,
  swarm: Swarm,
  targets: FaultTargets,
): FaultDeed | undefined {
  const member = random.pick(targets.members);
  switch (kind) {
    case 'kill':
    case 'powerCut':
    case 'pause':
      return { kind, member };
    case 'powerCutAll': {
      const away = targets.members.map((name) => [name, drawDelay(random, swarm.faultLastsMs)]);
      return { kind, awayMs: Object.fromEntries(away) as Record<string, number> };
    }
    case 'crashAtWrite':
    case 'crashAtStep':
      return { kind, member, after: 1 + random.below(20), isPowerCut: random.unit() < 0.5 };
    case 'crashAfterVote':
      return { kind, member, after: 1, isPowerCut: random.unit() < 0.5 };
    case 'partition':
    case 'isolate':
    case 'oneWay':
    case 'clog':
    case 'slowLink':
    case 'fullLink':
    case 'cutClient': {
      const links = drawLinks(kind, random, member, targets).filter(([, from, to]) => from !== to);
      return links.length === 0 ? undefined : { kind, links };
    }
    case 'flapping': {
      const other = random.pick(targets.members);
      const links = bothWays([member], [other]).filter(() => random.unit() < 0.7);
      if (other === member || links.length === 0) return undefined;
      return { kind, links, everyMs: random.pick([20, 100, 500, 2_000]) };
    }
    case 'lossyNetwork':
    case 'slowNetwork':
    case 'tailNetwork':
    case 'doubledFrames':
    case 'overtakenFrames':
    case 'flippedFrames':
    case 'staleFrames':
      return { kind, conditions: drawConditions(kind, random) };
    case 'transfer':
      return { kind };
    case 'blackout':
      return { kind, awayMs: swarm.pace === 'busy' ? 61_000 : 600_000 };
    case 'crashAfterChange':
      return { kind, afterMs: random.pick([0, 0.5, 2, 10]) };
    case 'powerCutAllAtWrite':
      return { kind, member, after: 1 + random.below(20), awayMs: 10 + random.below(500) };
    case 'wallJump':
      return { kind, member, ms: (random.unit() - 0.5) * 7_200_000 };
    case 'drift':
      return { kind, member, rate: 1 + (random.unit() - 0.5) * 2 * swarm.driftMax };
    case 'slowCpu':
      return { kind, member, costMs: random.pick([0.5, 1, 2.5]) };
    default:
      return drawDiskFault(kind, random, member, swarm.damageable);
  }
}

type DiskFault =
  | 'slowDisk'
  | 'slowEngine'
  | 'snapshotSink'
  | 'failedSync'
  | 'ioError'
  | 'noSpace'
  | 'logRot'
  | 'staleRead'
  | 'engineRot'
  | 'engineHole';

function drawDiskFault(
  kind: DiskFault,
  random: Random,
  member: string,
  damageable: readonly string[],
): FaultDeed | undefined {
  const damaged = damageable.length === 0 ? undefined : random.pick(damageable);
  switch (kind) {
    case 'slowDisk':
      return { kind, member, latencyMaxMs: random.pick([20, 200, 1_000, 5_000, 20_000]) };
    case 'slowEngine':
      return { kind, member, latencyMaxMs: random.pick([5, 50, 500, 3_000]) };
    case 'snapshotSink':
      return { kind, member, times: 1 + random.below(3) };
    case 'staleRead': {
      const where = random.unit();
      return damaged === undefined ? undefined : { kind, member: damaged, where };
    }
    case 'failedSync':
      return { kind, member };
    case 'ioError':
      return { kind, member, operation: random.pick(['read', 'write']) };
    case 'noSpace':
      return { kind, member, bytesLeft: random.pick([0, 1_000, 20_000]) };
    case 'logRot':
      return damaged === undefined ? undefined : { kind, member: damaged, rot: drawRot(random) };
    case 'engineRot': {
      const place = { where: random.unit(), bit: random.below(8) };
      return damaged === undefined ? undefined : { kind, member: damaged, ...place };
    }
    case 'engineHole':
      return { kind, member, where: random.unit() };
  }
}

function drawConditions(kind: NetworkFault, random: Random): Partial<SimNetworkConditions> {
  const rate = random.unit();
  switch (kind) {
    case 'lossyNetwork':
      return { dropRate: rate * 0.3 };
    case 'slowNetwork':
      return { delayMaxMs: random.pick([10, 50, 200, 1_000]) };
    case 'tailNetwork':
      return { tailRate: rate * 0.2, tailMeanMs: random.pick([10, 100, 1_000]) };
    case 'doubledFrames':
      return { doubleRate: rate * 0.5, doubleLateMs: random.pick([1, 100, 10_000, 300_000]) };
    case 'overtakenFrames':
      // Only where delays differ can a frame overtake another.
      return { overtakeRate: rate * 0.5, delayMaxMs: random.pick([5, 50, 300]) };
    case 'flippedFrames':
      return { flipRate: rate * 0.1 };
    case 'staleFrames':
      return { staleRate: rate, delayMaxMs: random.pick([5, 50, 300]) };
  }
}

function drawLinks(
  kind: LinksKind,
  random: Random,
  member: string,
  { members, clients }: FaultTargets,
): LinkFault[] {
  const others = without(members, [member]);
  switch (kind) {
    case 'partition': {
      const side = members.filter(() => random.unit() < 0.5);
      return bothWays(side, without(members, side));
    }
    case 'isolate':
      return bothWays([member], others);
    case 'oneWay': {
      const some = others.filter(() => random.unit() < 0.7);
      const isIn = random.unit() < 0.5;
      return pairs('cut', isIn ? some : [member], isIn ? [member] : some);
    }
    case 'clog':
      return [['clog', member, random.pick(members)]];
    case 'slowLink':
      return [['slow', member, random.pick(members)]];
    case 'fullLink':
      return [['full', member, random.pick(members)]];
    case 'cutClient':
      return bothWays([random.pick(clients)], [member]);
  }
}

/** A link fault from each of `from` to each of `to`. */
export function pairs(kind: LinkDeed, from: readonly string[], to: readonly string[]): LinkFault[] {
  return from.flatMap((a) => to.map((b): LinkFault => [kind, a, b]));
}

function bothWays(one: readonly string[], other: readonly string[]): LinkFault[] {
  return [...pairs('cut', one, other), ...pairs('cut', other, one)];
}

function without(all: readonly string[], some: readonly string[]): string[] {
  return all.filter((each) => !some.includes(each));
}

/** Formats a fault as a trace line, in the lane of the affected member. */
export function sayFault(fault: Fault): string {
  const who = 'member' in fault ? `${fault.member} ` : '';
  const left = Object.entries(fault).filter(
    ([name]) => !['kind', 'member', 'atMs', 'lastsMs'].includes(name),
  );
  const rest = left.length === 0 ? '' : ` ${JSON.stringify(Object.fromEntries(left))}`;
  return `${who}FAULT ${fault.kind}, ${fault.lastsMs.toFixed(0)} ms${rest}`;
}
