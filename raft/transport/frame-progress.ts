/** Notices a frame that takes long on a slow link, and so delays the heartbeats behind it (N8). */
import type { Link } from '../../base/ports/network';

/** Follows the bytes that a link receives apart from whole frames. */
export class FrameProgress {
  #link: Link | undefined;
  #bytes = 0;

  /** A whole frame says itself what it proves, so its bytes must not count. */
  onFrame(): void {
    this.#link = undefined;
  }

  /** Whether bytes have arrived since the last call, but no whole frame. */
  hasAdvanced(link: Link | undefined): boolean {
    const bytes = link?.receivedBytes ?? 0;
    const hasAdvanced = link === this.#link && bytes > this.#bytes;
    this.#link = link;
    this.#bytes = bytes;
    return hasAdvanced;
  }
}
