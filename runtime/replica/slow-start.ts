/**
 * What a member shows while a start takes long, as when it rebuilds its state. It logs its step,
 * and listens on its ports, so that a liveness probe does not end it. A quick start does neither:
 * whatever waits for the port then finds a member that serves. Once open, the ports stay open
 * until the replica has them, because clients wait on them (`held-connections.ts`).
 */
import { healthAnswer, healthQuestion } from '../../base/health';
import { errorPage, PLAIN_TEXT, type HttpAnswer } from '../../base/pages/pages';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Acceptor, Link, Listener, Network } from '../../base/ports/network';
import { healthPage } from './etcd-health';

const SLOW_MS = 3_000;
const LOG_INTERVAL_MS = 5_000;
/** The WebSocket code with which a listener closes its links. */
const GOING_AWAY = 1001;

/** The response to all but the liveness probes. */
export const NOT_SERVING = errorPage(503, 'not serving yet');

/** The page of a member that does not serve yet. Only the liveness probes pass. */
export function startingPage(path: string, query: URLSearchParams): HttpAnswer {
  if (path === '/health' && query.get('serializable') === 'true') return healthPage(undefined);
  const question = healthQuestion(path, query);
  const passed = [{ name: question?.name ?? 'ping', problem: undefined }];
  const answer = question?.path === 'livez' ? healthAnswer(question, passed) : undefined;
  if (answer === undefined) return NOT_SERVING;
  return { status: 200, contentType: PLAIN_TEXT, body: answer.text };
}

/** The member that starts. */
export interface SlowStartOptions {
  readonly network: Network;
  readonly address: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called once, when the start has turned out to be slow. */
  readonly onSlow: () => void;
}

/** Watches one start. */
export class SlowStart {
  /** The network for the replica, which takes the ports over when it listens. */
  readonly network: Network;
  readonly #options: SlowStartOptions;
  readonly #startMs: number;
  #step = 'opening the state';
  #cancel: Cancel;
  #ports: Promise<Listener> | undefined;
  /** The acceptor of the rebuild or the replica. Without one, links are refused. */
  #accept: Acceptor | undefined;
  /** What `#accept` has taken during the start. */
  #links: Link[] = [];
  #isSlow = false;
  #hasEnded = false;

  constructor(options: SlowStartOptions) {
    const { network, clock } = options;
    this.#options = options;
    this.#startMs = clock.monotonicMs();
    this.#cancel = clock.after(SLOW_MS, () => this.#report());
    this.network = {
      dial: (...args) => network.dial(...args),
      listen: (_address, accept) => this.#listen(accept),
    };
  }

  /** Takes what the start does next. */
  readonly onStep = (step: string): void => {
    this.#step = step;
  };

  /** Call it when the start has succeeded or failed. */
  async end(): Promise<void> {
    this.#cancel();
    this.#hasEnded = true;
    this.#links = [];
    if (this.#accept === undefined) await this.#closePorts();
  }

  #report(): void {
    const { clock, logger, onSlow } = this.#options;
    const seconds = Math.round((clock.monotonicMs() - this.#startMs) / 1_000);
    logger.info('still starting', { step: this.#step, seconds });
    this.#cancel = clock.after(LOG_INTERVAL_MS, () => this.#report());
    if (!this.#isSlow) onSlow();
    this.#isSlow = true;
    // The replica reports an address that cannot be used, when it listens.
    this.#openPorts().catch(() => undefined);
  }

  /** A rebuild listens too, and closes its listener before the replica opens. */
  async #listen(accept: Acceptor): Promise<Listener> {
    this.#accept = accept;
    const { address } = await this.#openPorts();
    const close = async (): Promise<void> => {
      this.#accept = undefined;
      for (const link of this.#links.splice(0)) link.close(GOING_AWAY, 'listener closed');
      if (this.#hasEnded) await this.#closePorts();
    };
    return { address, close };
  }

  #openPorts(): Promise<Listener> {
    const { network, address } = this.#options;
    const accept: Acceptor = (link, protocol) => {
      const handler = this.#accept?.(link, protocol);
      if (handler !== undefined && !this.#hasEnded) this.#links.push(link);
      return handler;
    };
    return (this.#ports ??= network.listen(address, accept).catch((error: unknown) => {
      this.#ports = undefined;
      throw error;
    }));
  }

  async #closePorts(): Promise<void> {
    const ports = this.#ports?.catch(() => undefined);
    this.#ports = undefined;
    await (await ports)?.close();
  }
}
