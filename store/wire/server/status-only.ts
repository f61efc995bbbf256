/**
 * Serves a member that has no state yet. It responds to status requests and pings, and sends
 * clients with any other request to another member.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Clock } from '../../../base/ports/clock';
import type { Link, LinkHandler } from '../../../base/ports/network';
import { RELEASE_NUMBER } from '../../../base/releases';
import { storeError } from '../../errors';
import type { MemberStatus } from '../../member-status';
import { readClientFrame } from '../codec/client-codec';
import { FrameCork } from '../frame-cork';
import { PROTOCOL_VERSION, type ClientMessage, type ServerBody } from '../messages';
import { writeServerMessage } from '../codec/server-codec';
import { toWireFailure } from '../wire-failure';

/** Keeps a client that knows no other member from retrying in a tight loop. */
const REFUSAL_DELAY_MS = 200;

/**
 * Takes over an accepted link of the protocol `kv`. A peer that is asked for its state calls back
 * with its caller's login, and gets the status only if that login is this member's (S51).
 */
export function serveStatusOnly(
  link: Link,
  clock: Clock,
  currentStatus: () => MemberStatus,
  isOwnPassword: (password: string) => boolean,
  waitReason?: string,
): LinkHandler {
  const status = currentStatus();
  const cork = new FrameCork(link);
  const write = (id: number, body: ServerBody): void => {
    writeServerMessage(cork.writer, id, body);
    cork.touch();
  };
  const why = waitReason === undefined ? 'while it rebuilds its state' : 'until it has data';
  const failure = toWireFailure(
    storeError('STORE_STOPPED', `${status.name} is unavailable ${why}`),
  );
  const refuse = ({ id, body }: ClientMessage): void => {
    write(0, { kind: 'goodbye' });
    write(id, { kind: body.kind === 'watch' ? 'watchEnded' : 'failure', failure });
  };
  const { clusterId } = status;
  const memberId = status.role === 'empty' ? NO_ID : status.memberId;
  const protocolVersion = PROTOCOL_VERSION;
  write(0, {
    kind: 'hello',
    protocolVersion,
    release: RELEASE_NUMBER,
    clusterId,
    memberId,
    ...(waitReason !== undefined && { waitReason }),
    hasLeader: false,
    takesLogin: true,
  });
  let isForeign = false;
  return {
    onFrame: (frame) => {
      for (const message of readFrame(link, frame)) {
        const { id, body } = message;
        if (body.kind === 'logIn') isForeign = body.isMember && !isOwnPassword(body.password);
        else if (body.kind === 'status' && !isForeign)
          write(id, { kind: 'status', status: currentStatus() });
        else if (body.kind === 'ping') write(id, { kind: 'pong' });
        else clock.after(REFUSAL_DELAY_MS, () => refuse(message));
      }
    },
    onClose: () => undefined,
  };
}

function readFrame(link: Link, frame: Uint8Array): readonly ClientMessage[] {
  try {
    return readClientFrame(frame);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    link.close(1002, 'malformed frame');
    return [];
  }
}
