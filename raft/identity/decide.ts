/**
 * The one place in which a member decides whether it may serve (raft/RULES.md, "Founding and
 * joining"). The callers only ask peers, and do what it says.
 */
import type { Decision, EmptyMember, View } from './claims';
import { decideEmpty } from './empty-member';
import { decideOpened, type Handshakes, type OpenedMember, type Verdict } from './opened-member';

/** The next step of a member that has yet to found or join its cluster. */
export function decide(own: EmptyMember, heard: View): Decision;
/** Whether a member that has a log may serve. */
export function decide(own: OpenedMember, heard: Handshakes): Verdict;
export function decide(
  own: EmptyMember | OpenedMember,
  heard: View | Handshakes,
): Decision | Verdict {
  return 'intent' in own ? decideEmpty(own, heard as View) : decideOpened(own, heard as Handshakes);
}
