/**
 * What a member shows while a start takes long, as when it rebuilds its state. It logs its step,
 * and listens on its ports, so that a liveness probe does not end it. A quick start does neither:
 * whatever waits for the port then finds a member that serves.
 */
import { healthAnswer, healthQuestion } from '../../base/health';
import type { HttpAnswer } from '../../base/node';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Listener, Network } from '../../base/ports/network';

const SLOW_MS = 3_000;
const LOG_INTERVAL_MS = 5_000;
const TEXT = 'text/plain; charset=utf-8';

/** The page of a member that does not serve yet. Only `/livez` passes. */
export function startingPage(path: string, query: URLSearchParams): HttpAnswer {
  const question = healthQuestion(path, query);
  const passed = [{ name: question?.name ?? 'ping', problem: undefined }];
  const answer = question?.path === 'livez' ? healthAnswer(question, passed) : undefined;
  if (answer === undefined) return { status: 503, contentType: TEXT, body: 'not serving yet\n' };
  return { status: 200, contentType: TEXT, body: answer.text };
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
  #standIn: Promise<Listener | undefined> | undefined;
  #replicaListeners = 0;
  #isSlow = false;

  constructor(options: SlowStartOptions) {
    const { network, clock } = options;
    this.#options = options;
    this.#startMs = clock.monotonicMs();
    this.#cancel = clock.after(SLOW_MS, () => this.#report());
    this.network = {
      dial: (...args) => network.dial(...args),
      listen: (...args) => this.#listen(...args),
    };
  }

  /** Takes what the start does next. */
  readonly onStep = (step: string): void => {
    this.#step = step;
  };

  /** Call it when the start has succeeded or failed. */
  end(): Promise<void> {
    this.#cancel();
    return this.#releasePorts();
  }

  #report(): void {
    const { network, address, clock, logger, onSlow } = this.#options;
    const seconds = Math.round((clock.monotonicMs() - this.#startMs) / 1_000);
    logger.info('still starting', { step: this.#step, seconds });
    this.#cancel = clock.after(LOG_INTERVAL_MS, () => this.#report());
    if (!this.#isSlow) onSlow();
    this.#isSlow = true;
    if (this.#replicaListeners > 0) return;
    // The replica reports an address that cannot be used, when it listens.
    this.#standIn ??= network.listen(address, () => undefined).catch(() => undefined);
  }

  /** A rebuild listens too, and closes its listener before the replica opens. */
  async #listen(...args: Parameters<Network['listen']>): Promise<Listener> {
    this.#replicaListeners += 1;
    await this.#releasePorts();
    const listener = await this.#options.network.listen(...args);
    return {
      address: listener.address,
      close: () => listener.close().finally(() => (this.#replicaListeners -= 1)),
    };
  }

  async #releasePorts(): Promise<void> {
    const standIn = this.#standIn;
    this.#standIn = undefined;
    await (await standIn)?.close();
  }
}
