/** Checks the address of each dialled link once it opens, before its owner can use it. */
import { copyBytes } from '../../base/encoding/bytes';
import type { Network } from '../../base/ports/network';

/** Resolves with the reason against an address, if there is one. It never rejects. */
export type LinkCheck = (address: string) => Promise<string | undefined>;

/** A link that fails `check` looks to its owner like a dial that has failed. */
export function withVerifiedLinks(network: Network, check: LinkCheck): Network {
  return {
    listen: (address, accept) => network.listen(address, accept),
    dial: (address, protocol, handler) => {
      /** What has happened since the link opened, until the check has passed. */
      let held: (() => void)[] | undefined = [];
      let isClosed = false;
      const close: typeof handler.onClose = (reason) => {
        if (isClosed) return;
        isClosed = true;
        handler.onClose(reason);
      };
      const pass = (event: () => void): void => {
        if (held !== undefined) held.push(event);
        else if (!isClosed) event();
      };
      const decide = (denial: string | undefined): void => {
        if (denial !== undefined) {
          close({ code: 1006, message: denial });
          link.close(1000, '');
        }
        const events = held ?? [];
        held = undefined;
        for (const event of events) pass(event);
      };
      let hasOpened = false;
      const link = network.dial(address, protocol, {
        onOpen: () => {
          hasOpened = true;
          pass(() => handler.onOpen?.());
          void check(address).then(decide);
        },
        onFrame: (frame) => {
          const kept = held === undefined ? frame : copyBytes(frame);
          pass(() => handler.onFrame(kept));
        },
        onClose: (reason) => (hasOpened ? pass(() => close(reason)) : close(reason)),
        onDrain: () => pass(() => handler.onDrain?.()),
        onStale: () => pass(() => handler.onStale?.()),
      });
      return link;
    },
  };
}
