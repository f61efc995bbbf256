/**
 * Links within one thread, each over a `MessageChannel`. Like a socket, a port delivers in a later
 * turn of the event loop, so a busy client cannot starve timers.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { CloseReason, Link, LinkHandler } from '../../ports/network';
import { postCopy } from '../thread/post-copy';
import { LocalLink, OTHER_END_STOPPED } from './local-link';

/** Starts a link, and offers its other end to `accept`. */
export function dialPort(
  accept: (link: Link) => LinkHandler | undefined,
  handler: LinkHandler,
): Link {
  const { port1, port2 } = new MessageChannel();
  const link = linkOn(port1);
  link.handleDialled(handler);
  linkOn(port2).offer(accept);
  return link;
}

function linkOn(port: MessagePort): LocalLink {
  const link = new LocalLink({
    send: (frame) => postCopy(port, frame),
    close: (reason) => port.postMessage(reason),
    release: () => port.close(),
  });
  port.on('message', (message: Uint8Array | CloseReason) => {
    if ('code' in message) link.end(message);
    else link.receive(Buffer.from(message.buffer));
  });
  port.on('close', () => link.end(OTHER_END_STOPPED));
  return link;
}
