/** Makes every native connection of a network say who it is, before its first request. */
import type { LinkHandler, Network } from '../../../base/ports/network';
import { readServerFrame } from '../codec/server-codec';
import { writeClientMessage } from '../codec/client-codec';
import { MessageBuffer } from '../../../base/protobuf';
import type { Login } from '../messages';
import { ClientConnection } from './client-connection';

/**
 * Logs in on each dialled link, or with `memberId` only on those that lead to that member. An older
 * replica gets no login: it would close the connection. Nor does another cluster than the one that
 * the connection expects, so this must be the outermost wrapper of a handler.
 */
export function withLogin(network: Network, login: Partial<Login>, memberId?: string): Network {
  const body = { kind: 'logIn', user: '', password: '', isMember: false, ...login } as const;
  return {
    listen: (address, accept) => network.listen(address, accept),
    dial: (address, protocol, handler) => {
      if (protocol !== 'kv') return network.dial(address, protocol, handler);
      let isFirst = true;
      const link = network.dial(address, protocol, {
        onOpen: () => handler.onOpen?.(),
        onFrame: (frame) => {
          if (isFirst && takesLogin(frame, handler, memberId)) {
            const buffer = new MessageBuffer();
            writeClientMessage(buffer, 0, body);
            link.send(buffer.take());
          }
          isFirst = false;
          handler.onFrame(frame);
        },
        onClose: (reason) => handler.onClose(reason),
        onDrain: () => handler.onDrain?.(),
        onStale: () => handler.onStale?.(),
      });
      return link;
    },
  };
}

function takesLogin(frame: Uint8Array, handler: LinkHandler, memberId?: string): boolean {
  try {
    const body = readServerFrame(frame)[0]?.body;
    if (body?.kind !== 'hello' || body.takesLogin !== true) return false;
    const clusterId = handler instanceof ClientConnection ? handler.expectedClusterId : undefined;
    if (clusterId !== undefined && clusterId !== body.clusterId) return false;
    return memberId === undefined || memberId === body.memberId;
  } catch (error) {
    // The connection reads the frame too, and reports it.
    if (error instanceof RangeError) return false;
    throw error;
  }
}
