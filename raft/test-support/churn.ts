/**
 * Random membership changes: new learners, promotions, demotions, removals (including the
 * leader's), and joint replacements of several voters, left automatically or explicitly. Any member
 * may propose them, so they are also rejected, forwarded, raced and lost.
 */
import type { Random } from '../../base/ports/random';
import {
  isJoint,
  LEAVE_JOINT,
  membersOf,
  simpleConfState,
  type ConfChange,
  type ConfChangeKind,
  type ConfState,
  type MemberId,
} from '../core';
import type { CoreMember } from './core-member';
import type { CoreNetwork } from './core-network';
import { change, memberId } from './scenarios';

/** Members that one run may ever have: each is checked after each event. */
const MEMBERS_MAX = 9;
/** Voters of a configuration. */
const VOTERS_MAX = 5;

type Change = readonly [kind: ConfChangeKind, id: MemberId];

/** Proposes changes to one cluster. */
export class Churn {
  readonly #network: CoreNetwork;
  readonly #random: Random;
  #proposed = 0;

  constructor(network: CoreNetwork, random: Random) {
    this.#network = network;
    this.#random = random;
  }

  /** Changes that were appended or forwarded. */
  get proposed(): number {
    return this.#proposed;
  }

  /** Has `member` propose a change that is valid for its view of the configuration. */
  propose(member: CoreMember): void {
    const wanted = this.#draw(member.node.status().confState, member.id);
    if (wanted === undefined) return;
    const result = member.node.proposeConfChange(wanted);
    if (result.kind === 'appended' || result.kind === 'forwarded') this.#proposed += 1;
  }

  #draw(confState: ConfState, selfId: MemberId): ConfChange | undefined {
    if (membersOf(confState).length === 0) return undefined;
    if (isJoint(confState)) return LEAVE_JOINT;
    const changes = this.#drawChanges(confState, selfId);
    if (changes.length === 0) return undefined;
    const transition = this.#random.pick(['auto', 'auto', 'implicit', 'explicit'] as const);
    return { ...change(...changes), transition };
  }

  #drawChanges({ voters, learners }: ConfState, selfId: MemberId): readonly Change[] {
    const promotions = learners.map((id): Change => ['addVoter', id]);
    const victim = this.#random.unit() < 0.3 ? selfId : this.#random.pick(voters);
    const kind = this.#random.below(10);
    if (kind < 3) return this.#newLearner();
    // Remove as many voters as are promoted, in one joint step.
    if (kind < 5) return [...promotions, ...this.#removals(voters, promotions.length)];
    if (kind < 7) return voters.length < VOTERS_MAX ? promotions.slice(0, 1) : [];
    if (kind < 8) return [['remove', victim]];
    if (kind < 9) return [['addLearner', victim]];
    return learners.slice(0, 1).map((id): Change => ['remove', id]);
  }

  #removals(voters: readonly MemberId[], count: number): readonly Change[] {
    const start = this.#random.below(voters.length);
    const turned = [...voters.slice(start), ...voters.slice(0, start)];
    return turned.slice(0, count).map((id): Change => ['remove', id]);
  }

  /** Adds a learner, with the initial configuration or with none: then it needs a snapshot. */
  #newLearner(): readonly Change[] {
    const { members } = this.#network;
    if (members.size >= MEMBERS_MAX) return [];
    const id = memberId(members.size + 1);
    if (this.#random.unit() < 0.5) this.#network.add(id);
    else this.#network.add(id, simpleConfState([]));
    return [['addLearner', id]];
  }
}
