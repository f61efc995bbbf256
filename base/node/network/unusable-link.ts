/** The link to an address that cannot even be dialled. */
import type { Link, LinkHandler } from '../../ports/network';

/** A link that closes at once. The handler is notified asynchronously, as for any failed dial. */
export function unusableLink(address: string, handler: LinkHandler, why: string): Link {
  queueMicrotask(() => handler.onClose({ code: 1006, message: why }));
  const nothing = (): void => undefined;
  return {
    peerNames: [],
    remoteAddress: address,
    bufferedBytes: 0,
    send: () => false,
    pause: nothing,
    resume: nothing,
    close: nothing,
  };
}
