/**
 * Carries messages and any number of links over the one stream between a program and its helper.
 *
 *     0   u32   the length of the body
 *     4   u32   the number of a link, or 0 for a message
 *     8   ...   a frame of that link, or the message as V8 serializes it
 *
 * Each frame is one write, since the owners of links collect their messages in frames. The stream
 * is always read, so a link that is paused holds up no other.
 */
import { deserialize, serialize } from 'node:v8';
import type { CloseReason, Link, LinkHandler } from '../../../ports/network';
import { LocalLink, OTHER_END_STOPPED } from '../../network/local-link';
import type { BytePipe } from './contract';

const HEADER_BYTES = 8;
const MESSAGES = 0;

type Envelope<Message> =
  | { readonly kind: 'message'; readonly message: Message }
  | { readonly kind: 'dial'; readonly linkId: number }
  | { readonly kind: 'close'; readonly linkId: number; readonly reason: CloseReason };

/** Receives what the other end sends. */
export interface PipeHandler<Message> {
  onMessage(message: Message): void;
  /** Only the program dials. The link keeps its frames until it gets a handler. */
  onLink?(link: LocalLink): void;
}

/** One end. */
export class FramePipe<Sent, Received> {
  readonly #pipe: BytePipe;
  readonly #handler: PipeHandler<Received>;
  readonly #links = new Map<number, LocalLink>();
  #lastLinkId = MESSAGES;
  #isEnded = false;
  /** The start of a frame, which is joined once `#neededBytes` have arrived. */
  #chunks: Buffer[] = [];
  #heldBytes = 0;
  #neededBytes = HEADER_BYTES;

  constructor(pipe: BytePipe, handler: PipeHandler<Received>) {
    this.#pipe = pipe;
    this.#handler = handler;
    pipe.listen((chunk) => this.#receive(chunk));
  }

  send(message: Sent): void {
    this.#post({ kind: 'message', message });
  }

  /** Starts a link, which the other end gets in `onLink`. */
  dial(handler: LinkHandler): Link {
    const linkId = ++this.#lastLinkId;
    const link = this.#addLink(linkId);
    link.handleDialled(handler);
    this.#post({ kind: 'dial', linkId });
    if (this.#isEnded) this.end();
    return link;
  }

  /** Closes all links, now and later, because the other end is gone. */
  end(): void {
    this.#isEnded = true;
    for (const link of this.#links.values()) link.end(OTHER_END_STOPPED);
  }

  #addLink(linkId: number): LocalLink {
    const link = new LocalLink({
      send: (frame) => this.#write(linkId, frame),
      close: (reason) => this.#post({ kind: 'close', linkId, reason }),
      release: () => this.#links.delete(linkId),
      afterInput: (run) => setImmediate(run),
    });
    this.#links.set(linkId, link);
    return link;
  }

  #post(envelope: Envelope<Sent>): void {
    this.#write(MESSAGES, serialize(envelope));
  }

  #write(linkId: number, body: Uint8Array): void {
    const bytes = Buffer.allocUnsafe(HEADER_BYTES + body.length);
    bytes.writeUInt32LE(body.length, 0);
    bytes.writeUInt32LE(linkId, 4);
    bytes.set(body, HEADER_BYTES);
    this.#pipe.write(bytes);
  }

  #receive(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#heldBytes += chunk.length;
    while (this.#heldBytes >= this.#neededBytes) {
      const [first = chunk] = this.#chunks;
      const bytes = this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks);
      const end = HEADER_BYTES + bytes.readUInt32LE(0);
      const isWhole = end <= bytes.length;
      const rest = isWhole ? bytes.subarray(end) : bytes;
      this.#chunks = rest.length === 0 ? [] : [rest];
      this.#heldBytes = rest.length;
      this.#neededBytes = isWhole ? HEADER_BYTES : end;
      if (isWhole) this.#deliver(bytes.readUInt32LE(4), bytes.subarray(HEADER_BYTES, end));
    }
  }

  #deliver(linkId: number, body: Buffer): void {
    // A link that was closed here may still get frames.
    if (linkId !== MESSAGES) this.#links.get(linkId)?.receive(body);
    else this.#open(deserialize(body) as Envelope<Received>);
  }

  #open(envelope: Envelope<Received>): void {
    if (envelope.kind === 'message') this.#handler.onMessage(envelope.message);
    else if (envelope.kind === 'dial') this.#handler.onLink?.(this.#addLink(envelope.linkId));
    else this.#links.get(envelope.linkId)?.end(envelope.reason);
  }
}
