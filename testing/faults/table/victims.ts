/** Chooses the targets of faults. Roles come from the last poll, and may be slightly stale. */
import type { Random } from '../../../base/ports/random';
import type { Scene } from './fault';

/** The leader, or any replica if there is none just now. */
export function leaderOf({ cluster, observer, random }: Scene): string {
  const leader = observer.leader?.name;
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

/** The quorum size. */
export function majorityOf({ cluster }: Scene): number {
  return Math.floor(cluster.replicas.length / 2) + 1;
}

/** A replica's name for a message, such as `replica-1 (leader)`. */
export function described({ observer }: Scene, name: string): string {
  return name === observer.leader?.name ? `${name} (leader)` : name;
}

/** Returns a shuffled copy. */
export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0] as T);
}
