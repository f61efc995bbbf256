/** Chooses the targets of faults. */
import type { Random } from '../../../base/ports/random';
import type { Scene } from './fault';

/** The leader, or any replica if there is none just now. */
export function leaderOf(scene: Scene): string {
  const { cluster, random } = scene;
  const leader = scene.leader();
  return leader !== undefined && cluster.replicas.includes(leader)
    ? leader
    : random.pick(cluster.replicas);
}

/** Any replica but the leader. */
export function followerOf(scene: Scene): string {
  const leader = leaderOf(scene);
  const others = scene.cluster.replicas.filter((name) => name !== leader);
  return others.length === 0 ? leader : scene.random.pick(others);
}

/** Picks `count` random replicas. */
export function someOf({ cluster, random }: Scene, count: number): readonly string[] {
  return shuffled(cluster.replicas, random).slice(0, count);
}

/** The given member, or else a random replica. */
export function oneOf(scene: Scene): string {
  return scene.given.member ?? someOf(scene, 1)[0] ?? '';
}

/** The given member, or else a random number of random replicas. */
export function severalOf(scene: Scene): readonly string[] {
  const { cluster, given, random } = scene;
  if (given.member !== undefined) return [given.member];
  return someOf(scene, 1 + random.below(cluster.replicas.length));
}

/** The given member, or else a random API server. */
export function apiServerOf({ cluster, given, random }: Scene): string {
  return given.member ?? random.pick(cluster.apiServers);
}

/** All replicas in a random order, but with the given member first. */
export function lineUp({ cluster, given: { member }, random }: Scene): readonly string[] {
  const others = cluster.replicas.filter((name) => name !== member);
  return [...(member === undefined ? [] : [member]), ...shuffled(others, random)];
}

/** The quorum size. */
export function majorityOf({ cluster }: Scene): number {
  return Math.floor(cluster.replicas.length / 2) + 1;
}

/** A replica's name for a message, such as `replica-1 (leader)`. */
export function described({ leader }: Scene, name: string): string {
  return name === leader() ? `${name} (leader)` : name;
}

/** Returns a shuffled copy. */
export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0] as T);
}
