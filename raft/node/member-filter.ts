/**
 * Filters messages by their sender's membership (N6). Vote requests pass from any sender, since
 * this member may have been promoted without knowing (R9). So do a leader's messages: this member
 * may not have applied the change that added the sender, and only the leader can bring it up to
 * date. Terms keep a removed leader from doing harm (R55, Raft §4.2.3). Other requests are accepted
 * from members only.
 *
 * `installSnapshot` is always dropped. It is built locally at the end of a snapshot stream, so one
 * in a frame would refer to state that was never received (R93).
 */
import { mark } from '../../base/mark';
import { membersOf, type ConfState, type MemberId, type Message, type MessageKind } from '../core';

const FROM_MEMBERS_ONLY: ReadonlySet<MessageKind> = new Set([
  'propose',
  'readIndex',
  'timeoutNow',
  'appendEntriesResponse',
  'heartbeatResponse',
  'installSnapshotResponse',
]);

/** Filters incoming messages against the applied configuration. */
export class MemberFilter {
  #confState: ConfState | undefined;
  #members: ReadonlySet<MemberId> = new Set();

  /** Whether the message should reach the core under this configuration. */
  admits(message: Message, confState: ConfState): boolean {
    if (message.kind === 'installSnapshot') {
      mark('implausible message dropped');
      return false;
    }
    if (!FROM_MEMBERS_ONLY.has(message.kind)) return true;
    if (confState !== this.#confState) {
      this.#confState = confState;
      this.#members = new Set(membersOf(confState));
    }
    if (this.#members.has(message.from)) return true;
    mark('message of a nonmember dropped');
    return false;
  }
}
