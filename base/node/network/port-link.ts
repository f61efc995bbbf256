/**
 * Links within one process, each over a `MessageChannel`. No other process can reach them. Like a
 * socket, a port delivers in a later turn of the event loop, so a busy client cannot starve timers.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { CloseReason, Link, LinkHandler } from '../../ports/network';

/** Starts a link. `connect` gets the port for {@link acceptPort}, here or in another thread. */
export function dialPort(connect: (port: MessagePort) => void, handler: LinkHandler): Link {
  const { port1, port2 } = new MessageChannel();
  const link = new PortLink(port1);
  link.handle(handler);
  connect(port2);
  void Promise.resolve().then(() => handler.onOpen?.());
  return link;
}

/** Offers the other end of a link to `accept`, and closes it if that returns no handler. */
export function acceptPort(
  port: MessagePort,
  accept: (link: Link) => LinkHandler | undefined,
): void {
  const link = new PortLink(port);
  const handler = accept(link);
  if (handler === undefined) link.close(1013, 'refused');
  else link.handle(handler);
}

class PortLink implements Link {
  readonly peerNames = [];
  readonly remoteAddress = 'this process';
  /** Always 0: a port does not tell what its other end has yet to read. */
  readonly bufferedBytes = 0;
  readonly #port: MessagePort;
  readonly #frames: Uint8Array[] = [];
  #handler: LinkHandler | undefined;
  #isPaused = false;
  #isClosed = false;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  handle(handler: LinkHandler): void {
    this.#handler = handler;
    this.#port.on('message', (message: Uint8Array | CloseReason) => {
      if ('code' in message) this.#end(message);
      else this.#frames.push(Buffer.from(message.buffer));
      this.#deliver();
    });
    this.#port.on('close', () => this.#end({ code: 1006, message: 'the other end has stopped' }));
  }

  send(frame: Uint8Array): boolean {
    if (this.#isClosed) return false;
    // Posting a view would copy the whole buffer behind it.
    const copy = new Uint8Array(frame);
    this.#port.postMessage(copy, [copy.buffer]);
    return true;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    void Promise.resolve().then(() => this.#deliver());
  }

  close(code: number, message: string): void {
    if (!this.#isClosed) this.#port.postMessage({ code, message });
    this.#end({ code, message });
  }

  #deliver(): void {
    while (!this.#isPaused && !this.#isClosed) {
      const frame = this.#frames.shift();
      if (frame === undefined) return;
      this.#handler?.onFrame(frame);
    }
  }

  #end(reason: CloseReason): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#port.close();
    void Promise.resolve().then(() => this.#handler?.onClose(reason));
  }
}
