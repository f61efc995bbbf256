/** Passes the end of a dialled link to the parts of the handshake that learn from it (N2). */
import type { CloseReason } from '../../base/ports/network';
import { CLOSE_CODES, UNDIALLED, type OwnSide } from './hello';

/** A link that this member dialled. */
interface EndedDial extends CloseReason {
  readonly peerId: string;
  readonly dialledAt: string;
  /** Where the peer is dialled next. */
  readonly address: string;
  /** If this end closed the link, the same codes are its own verdict on the peer. */
  readonly isClosedHere: boolean;
  /** Whether this end had accepted the peer's hello. */
  readonly wasReceiving: boolean;
}

/** Returns whether it is a refusal that no other part reports. */
export function reportDial(own: OwnSide, dial: EndedDial): boolean {
  const { peerId, code, message } = dial;
  const isRefusal = code > CLOSE_CODES.frameInvalid && code <= CLOSE_CODES.storeSchema;
  own.admission?.onDialEnded?.(peerId, message.startsWith(UNDIALLED));
  if (dial.isClosedHere) return isRefusal;
  own.runs?.onRejected(peerId, dial);
  if (dial.wasReceiving) own.histories?.onClosedByPeer(peerId, dial);
  if (code === CLOSE_CODES.unknownMember) own.admission?.onUndialled?.(peerId, message);
  if (code === CLOSE_CODES.otherFounding || code === CLOSE_CODES.otherLog) {
    own.foundings?.onRejected(peerId, dial.dialledAt, message);
  }
  const isHandled = code === CLOSE_CODES.certificate && own.admission?.onUnproven(dial.address);
  return isRefusal && isHandled !== true;
}
