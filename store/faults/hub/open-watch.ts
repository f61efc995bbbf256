/** A client's open watch as the hub knows it, and the faults that disturb it. */
import { Condition } from '../../../base/async/condition';
import type { Clock } from '../../../base/ports/clock';
import type { Revision } from '../../kv';
import type { WatchOrder } from '../messages';
import type { Fault } from './fault';
import type { LoggedRequest } from './request-log';
import type { StoreActions } from './store-actions';

/** A paused member does not confirm an order. It still obeys it when it goes on. */
const CONFIRM_MS = 1000;

/** One watch on one member. */
export class OpenWatch {
  readonly request: LoggedRequest;
  readonly #send: (kind: WatchOrder['kind']) => void;
  readonly #clock: Clock;
  readonly #ended = new AbortController();
  readonly #confirmed = new Condition();
  #unconfirmed = 0;
  /** The first revision that it has not sent, if the last order was confirmed. */
  #next = Infinity;

  constructor(request: LoggedRequest, clock: Clock, send: (kind: WatchOrder['kind']) => void) {
    this.request = request;
    this.#clock = clock;
    this.#send = send;
  }

  /** Takes the member's confirmation of an order. */
  confirm(next: Revision): void {
    this.#next = next;
    this.#unconfirmed -= 1;
    this.#confirmed.notify();
  }

  end(): void {
    this.#ended.abort();
  }

  /**
   * Applies a `watch-*` fault that has fired. Its first order leaves within this call. It resolves
   * when the fault is in effect, with the part that waits for `ms` or for the fault's removal.
   */
  async disturb(fault: Fault, actions: StoreActions): Promise<{ readonly rest?: Promise<void> }> {
    const { action } = fault.spec;
    const ms = fault.rule.drawMs();
    const sleep = (): Promise<boolean> => fault.sleep(this.#clock, ms, this.#ended.signal);
    if (action === 'watch-close') {
      if (ms === undefined) return this.#order('close').then(() => ({}));
      return { rest: sleep().then((isDue) => (isDue ? this.#order('close') : undefined)) };
    }
    await this.#order('pause');
    const finish = async (isDue: boolean): Promise<void> => {
      try {
        if (isDue && action === 'watch-expire') await actions.compactPast(this.#next as Revision);
      } finally {
        await this.#order('resume');
      }
    };
    if (ms !== undefined || action === 'watch-silence') return { rest: sleep().then(finish) };
    return finish(true).then(() => ({}));
  }

  #order(kind: WatchOrder['kind']): Promise<void> {
    const { signal } = this.#ended;
    if (signal.aborted) return Promise.resolve();
    this.#unconfirmed += 1;
    this.#next = Infinity;
    this.#send(kind);
    const timeout = { clock: this.#clock, ms: CONFIRM_MS };
    return this.#confirmed.until(() => this.#unconfirmed === 0, signal, timeout);
  }
}
