/** Follows the links of a network until they end, and pings them meanwhile. */
import type { WebSocket } from 'ws';
import type { CloseReason, LinkHandler } from '../../ports/network';
import type { DialledLinks } from './dialled-links';
import { isUntrusted } from './handshake-failure';
import { CLOSE, type WsLink, type WsNetworkLimits } from './ws-link';

/** The links that are being dialled or are open. */
export class OpenLinks {
  readonly #links = new Set<WsLink>();
  readonly #limits: WsNetworkLimits;
  readonly #dialled: DialledLinks;
  readonly #onTick: () => void;
  #pinger: NodeJS.Timeout | undefined;

  /** `onTick` is called before each round of pings. */
  constructor(limits: WsNetworkLimits, dialled: DialledLinks, onTick: () => void) {
    this.#limits = limits;
    this.#dialled = dialled;
    this.#onTick = onTick;
  }

  /** Ties the end of the socket to the handler, and pings while any link lives. */
  watch(link: WsLink, webSocket: WebSocket, handler: LinkHandler): void {
    this.#links.add(link);
    this.#pinger ??= startPinger(this.#links, this.#limits, this.#onTick);
    let failure: Error | undefined;
    let isTold = false;
    const tell = (reason: CloseReason): void => {
      if (isTold) return;
      isTold = true;
      this.#links.delete(link);
      this.#dialled.delete(link);
      if (this.#links.size === 0) {
        clearInterval(this.#pinger);
        this.#pinger = undefined;
      }
      handler.onClose(reason);
    };
    link.onLocalClose = (reason) => queueMicrotask(() => tell(reason));
    webSocket.on('error', (error) => (failure ??= error));
    webSocket.once('close', (code, reason) => {
      link.end();
      const said = code === CLOSE.abnormal ? 'connection closed unexpectedly' : reason.toString();
      const ending = { code, message: failure?.message ?? said };
      tell(failure && isUntrusted(failure) ? { ...ending, isUntrusted: true } : ending);
    });
  }
}

/** Periodically pings idle links, and closes unresponsive ones. */
function startPinger(
  links: ReadonlySet<WsLink>,
  limits: WsNetworkLimits,
  onTick: () => void,
): NodeJS.Timeout {
  const timer = setInterval(() => {
    onTick();
    const nowMs = performance.now();
    for (const link of links) link.checkLife(nowMs);
  }, limits.pingIntervalMs);
  timer.unref();
  return timer;
}
