/** Judges each replica by its hello, before a request or a password can leave for it. */
import type { Network } from '../../../base/ports/network';
import { helloIn, type Hello } from './foreign-replica';

/** Returns the reason against the replica at `address`, if there is one. */
export type HelloCheck = (hello: Hello, address: string) => string | undefined;

/** A link that fails `check` looks to its owner like a dial that has failed. */
export function withHelloCheck(network: Network, check: HelloCheck): Network {
  return {
    listen: (address, accept) => network.listen(address, accept),
    dial: (address, protocol, handler) => {
      if (protocol !== 'kv') return network.dial(address, protocol, handler);
      let state: 'dialling' | 'accepted' | 'rejected' = 'dialling';
      const greet = (frame: Uint8Array): void => {
        const hello = helloIn(frame);
        const objection = hello && check(hello, address);
        state = objection === undefined ? 'accepted' : 'rejected';
        if (objection === undefined) return;
        link.close(1000, '');
        handler.onClose({ code: 1006, message: objection });
      };
      const link = network.dial(address, protocol, {
        onOpen: () => handler.onOpen?.(),
        onFrame: (frame) => {
          if (state === 'dialling') greet(frame);
          if (state === 'accepted') handler.onFrame(frame);
        },
        onClose: (reason) => {
          if (state !== 'rejected') handler.onClose(reason);
        },
        onDrain: () => handler.onDrain?.(),
        onStale: () => handler.onStale?.(),
      });
      return link;
    },
  };
}
