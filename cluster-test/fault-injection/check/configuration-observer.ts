/**
 * Checks a cluster's configurations in log order (Raft §4): all members see the same sequence, and
 * consecutive configurations have no disjoint quorums.
 */
import type { Complaints } from './complaints';

/** A configuration as a member reports it. */
export interface SeenConfiguration {
  readonly voters: readonly string[];
  /** The outgoing voters; empty unless the configuration is joint. */
  readonly votersOutgoing: readonly string[];
  readonly learners: readonly string[];
}

interface Step {
  readonly index: number;
  readonly configuration: SeenConfiguration;
}

/** Tracks every configuration that any member has applied. */
export class ConfigurationObserver {
  readonly #complaints: Complaints;
  readonly #steps: Step[] = [];

  constructor(complaints: Complaints) {
    this.#complaints = complaints;
  }

  /** The newest configuration that any member has applied. */
  get current(): SeenConfiguration | undefined {
    return this.#steps.at(-1)?.configuration;
  }

  /** The number of configurations seen. */
  get count(): number {
    return this.#steps.length;
  }

  /** Records a member's configuration after it has applied the log up to `index`. */
  applied(id: string, index: number, configuration: SeenConfiguration): void {
    if (configuration.voters.length === 0) return;
    const known = this.#steps.findLast((step) => step.index <= index);
    const text = textOf(configuration);
    if (known !== undefined && textOf(known.configuration) === text) return;
    const last = this.#steps.at(-1);
    if (last !== undefined && index <= last.index) {
      this.#complaints.add('one configuration at an index', {
        id,
        index,
        configuration,
        known: known?.configuration,
      });
      return;
    }
    if (last !== undefined && !doMeet(last.configuration, configuration)) {
      this.#complaints.add('consecutive configurations have common quorums', {
        id,
        index,
        before: last.configuration,
        configuration,
      });
    }
    // The first one seen is the initial configuration, whichever index it is first seen at.
    this.#steps.push({ index: last === undefined ? 0 : index, configuration });
  }

  /**
   * Whether the members that hold an entry could have committed it. They must be a quorum of the
   * configuration at its index, or of an adjacent one, which may have been in effect.
   */
  mayCommit(index: number, holds: (id: string) => boolean): boolean {
    const at = this.#steps.findLastIndex((step) => step.index <= index);
    const steps = this.#steps.slice(Math.max(0, at - 1), at + 2);
    return steps.length === 0 || steps.some((step) => hasQuorum(step.configuration, holds));
  }
}

/** Whether the members that satisfy `isIn` are a quorum (of both halves, if joint). */
export function hasQuorum(
  { voters, votersOutgoing }: SeenConfiguration,
  isIn: (id: string) => boolean,
): boolean {
  const isMajority = (half: readonly string[]): boolean =>
    half.filter(isIn).length > half.length / 2;
  return isMajority(voters) && (votersOutgoing.length === 0 || isMajority(votersOutgoing));
}

/** Whether every quorum of `one` intersects every quorum of `other`. Tries all subsets. */
export function doMeet(one: SeenConfiguration, other: SeenConfiguration): boolean {
  const allMembers = [
    ...new Set([one, other].flatMap((each) => [...each.voters, ...each.votersOutgoing])),
  ];
  for (let bits = 0; bits < 2 ** allMembers.length; bits++) {
    const inside = new Set(allMembers.filter((_, i) => (bits >> i) & 1));
    const isInside = hasQuorum(one, (id) => inside.has(id));
    if (isInside && hasQuorum(other, (id) => !inside.has(id))) return false;
  }
  return true;
}

function textOf({ voters, votersOutgoing, learners }: SeenConfiguration): string {
  return [voters, votersOutgoing, learners].map((list) => [...list].sort().join()).join(' / ');
}
