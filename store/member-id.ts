/**
 * The IDs of members that are added through etcd's API. Every member starts as a learner (R58), and
 * the last digits of its ID record whether a voter was requested. The request thus reaches the new
 * member without a field in the log.
 */
import { randomHexId } from '../base/encoding/hex-id';
import type { Random } from '../base/ports/random';

/** Long enough that an ID from elsewhere practically never has it. */
const VOTER_SUFFIX = 'a11e1';

/** A random ID that records the requested role. */
export function newMemberId(random: Random, role: 'voter' | 'learner'): string {
  const suffix = role === 'voter' ? VOTER_SUFFIX : '';
  const memberId = randomHexId(random).slice(suffix.length) + suffix;
  return isMeantToVote(memberId) === (role === 'voter') ? memberId : newMemberId(random, role);
}

/** Whether the member was added as a voter. */
export function isMeantToVote(memberId: string): boolean {
  return memberId.endsWith(VOTER_SUFFIX);
}
