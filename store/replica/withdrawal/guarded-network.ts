/** Keeps a member's links, in both directions, free of withdrawn certificates (S89). */
import type { Clock } from '../../../base/ports/clock';
import type { Link, LinkHandler, Network } from '../../../base/ports/network';
import { CLOSE_CODES, decodeHello } from '../../../raft';
import type { Shown } from './records';
import type { Withdrawals } from './withdrawals';

const HELLO_TIMEOUT_MS = 5_000;

/** `network`, without the links whose other end has such a certificate, now or later. */
export function guardedNetwork(network: Network, withdrawals: Withdrawals, clock: Clock): Network {
  const admit = (link: Link): (() => void) | undefined =>
    withdrawals.admit(shownBy(link), () => reject(link, withdrawals));
  return {
    listen: (address, accept) =>
      network.listen(address, (link, protocol) => {
        const release = admit(link);
        if (release === undefined) {
          if (protocol === 'raft') return dismissing(link, withdrawals, clock);
          reject(link, withdrawals);
          return undefined;
        }
        const handler = accept(link, protocol);
        if (handler === undefined) release();
        return handler && releasing(handler, release);
      }),
    dial: (address, protocol, handler) => {
      let release: (() => void) | undefined;
      const link = network.dial(address, protocol, {
        ...releasing(handler, () => release?.()),
        onOpen: () => {
          release = admit(link);
          if (release === undefined) reject(link, withdrawals);
          else handler.onOpen?.();
        },
      });
      return link;
    },
  };
}

function shownBy(link: Link): Shown {
  return { dnsNames: link.peerNames, serialNumber: link.serialNumber };
}

function reject(link: Link, withdrawals: Withdrawals): void {
  link.close(CLOSE_CODES.certificate, withdrawals.reasonFor(shownBy(link)));
}

function releasing(handler: LinkHandler, release: () => void): LinkHandler {
  return {
    onFrame: handler.onFrame.bind(handler),
    onDrain: () => handler.onDrain?.(),
    onStale: () => handler.onStale?.(),
    onClose: (reason) => {
      release();
      handler.onClose(reason);
    },
  };
}

/** Reads only the hello, because a removed member must learn that it may stop (R56). */
function dismissing(link: Link, withdrawals: Withdrawals, clock: Clock): LinkHandler {
  const cancel = clock.after(HELLO_TIMEOUT_MS, () => reject(link, withdrawals));
  return {
    onFrame: (frame) => {
      const memberId = senderOf(frame);
      if (memberId === undefined || !withdrawals.isRemoved(memberId)) reject(link, withdrawals);
      else link.close(CLOSE_CODES.removedMember, `member ${memberId} was removed from the cluster`);
    },
    onClose: cancel,
  };
}

function senderOf(hello: Uint8Array): string | undefined {
  try {
    return decodeHello(hello).memberId;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return undefined;
  }
}
