/** The findings of one API server, across resets, and their route. */
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import type { ObservedWrite } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import { booleanQuery, integerQuery } from '../query';
import type { ControlRoute } from '../route';
import { Detectors } from './detectors';
import type { FindingPage } from './finding';
import { FindingList } from './finding-list';
import { FINALIZER_MS } from './stuck-finalizers';

/** Observes clients. It runs no timer, and all its tables are bounded. */
export class Findings {
  readonly #clock: Clock;
  readonly #dependencies: ControlDependencies;
  readonly #beforeReset = new FindingList();
  #detectors = new Detectors();

  constructor(dependencies: ControlDependencies) {
    this.#dependencies = dependencies;
    this.#clock = dependencies.clock;
  }

  onWrite(context: RequestContext, write: ObservedWrite): void {
    const isOwn = this.#dependencies.loopback.isOwn(context.request);
    this.#detectors.onWrite(context, write, this.#clock.wallMs(), isOwn);
  }

  onResponse(context: RequestContext, status: number): void {
    this.#detectors.onResponse(context, status, this.#clock.wallMs());
  }

  /** `ended` aborts when the watch ends. */
  onWatch(context: RequestContext, ended: AbortSignal): void {
    this.#detectors.onWatchOpened(context, this.#clock.wallMs());
    // A watch outlives resets, and must not keep the detectors of its own time alive.
    const onEnd = (): void => this.#detectors.onWatchEnded(context, this.#clock.wallMs());
    ended.addEventListener('abort', onEnd, { once: true });
  }

  /** Starts over. What was found stays available with `acrossResets`. */
  reset(): void {
    this.#addCurrent(this.#beforeReset, FINALIZER_MS);
    this.#detectors = new Detectors();
  }

  /** `GET findings`. */
  route(): ControlRoute {
    return {
      method: 'GET',
      path: 'findings',
      query: ['acrossResets', 'finalizerMs'],
      handle: async ({ query }): Promise<FindingPage> => {
        const acrossResets = booleanQuery(query, 'acrossResets');
        const finalizerMs = integerQuery(query, 'finalizerMs') ?? FINALIZER_MS;
        await this.#detectors.finalizers.refresh(this.#dependencies.kv);
        const list = new FindingList();
        if (acrossResets) list.include(this.#beforeReset);
        this.#addCurrent(list, finalizerMs);
        return list.page();
      },
    };
  }

  #addCurrent(list: FindingList, finalizerMs: number): void {
    list.include(this.#detectors.findings);
    this.#detectors.finalizers.report(list, this.#clock.wallMs(), finalizerMs);
  }
}
