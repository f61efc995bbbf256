/** A link between two parts of one program, which loses nothing and which no other can reach. */
import type { CloseReason, Link, LinkHandler } from '../../ports/network';

/** Why a link has ended without a word. */
export const OTHER_END_STOPPED: CloseReason = { code: 1006, message: 'the other end has stopped' };

/** The way to the other end. */
export interface Carrier extends Pick<Link, 'afterInput'> {
  send(frame: Uint8Array): void;
  /** Tells the other end. `release` follows. */
  close(reason: CloseReason): void;
  release(): void;
}

/** One end. Its carrier calls `receive` and `end`. */
export class LocalLink implements Link {
  readonly peerNames = [];
  readonly remoteAddress = 'this process';
  /** Always 0, so that a program that is blocked for long does not lose its link. */
  readonly bufferedBytes = 0;
  readonly afterInput?: (run: () => void) => void;
  readonly #carrier: Carrier;
  readonly #frames: Uint8Array[] = [];
  #handler: LinkHandler | undefined;
  #isPaused = false;
  #isClosed = false;

  constructor(carrier: Carrier) {
    this.#carrier = carrier;
    if (carrier.afterInput) this.afterInput = carrier.afterInput.bind(carrier);
  }

  /** Sets the handler of the end that has dialled. */
  handleDialled(handler: LinkHandler): void {
    this.#handler = handler;
    void Promise.resolve().then(() => handler.onOpen?.());
  }

  /** Offers the other end to `accept`, and closes it if that returns no handler. */
  offer(accept: (link: Link) => LinkHandler | undefined): void {
    if (this.#isClosed) return;
    this.#handler = accept(this);
    if (this.#handler === undefined) this.close(1013, 'refused');
    else this.#deliver();
  }

  send(frame: Uint8Array): boolean {
    if (!this.#isClosed) this.#carrier.send(frame);
    return !this.#isClosed;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    void Promise.resolve().then(() => this.#deliver());
  }

  close(code: number, message: string): void {
    if (!this.#isClosed) this.#carrier.close({ code, message });
    this.end({ code, message });
  }

  receive(frame: Uint8Array): void {
    this.#frames.push(frame);
    this.#deliver();
  }

  end(reason: CloseReason): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#carrier.release();
    void Promise.resolve().then(() => this.#handler?.onClose(reason));
  }

  #deliver(): void {
    while (this.#handler !== undefined && !this.#isPaused && !this.#isClosed) {
      const frame = this.#frames.shift();
      if (frame === undefined) return;
      this.#handler.onFrame(frame);
    }
  }
}
