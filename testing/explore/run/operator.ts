/** The operator under test, across its restarts within one run. */
import { delay, type Clock } from '../../../base/ports/clock';
import type { Recorder } from './recorder';
import type { Testbed } from './testbed';

/** Runs the operator's processes: a command, or the containers of its Pods. */
export interface Launcher {
  /** Whether one of them runs or waits for a CPU. */
  readonly isBusy: boolean;
  readonly lastLines: readonly string[];
  start(): Promise<void>;
  /** Sends SIGKILL. Nothing runs until the next start. */
  kill(): Promise<void>;
  /** Ends them after a run. */
  stop(): Promise<void>;
  /** How a process has ended by itself, such as `exited with code 1`; undefined if none has. */
  findExit(isReady: boolean): Promise<string | undefined>;
  /** Checks once. Undefined if it is ready. */
  whyUnready(signal: AbortSignal): Promise<string | undefined>;
}

export interface OperatorParts {
  readonly launcher: Launcher;
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly clock: Clock;
}

/** A patch that expires a Lease, whether a client goes by its holder or by its last renewal. */
const EXPIRED_LEASE = {
  spec: { holderIdentity: '', leaseDurationSeconds: 1, renewTime: '2000-01-01T00:00:00.000000Z' },
};

const READINESS_INTERVAL_MS = 100;

/** Starts and kills the operator, and follows its readiness. */
export class Operator {
  readonly launcher: Launcher;
  /** False while it is down on purpose. */
  isUp = false;
  /** Undefined once its current processes have been ready. */
  whyUnready: string | undefined = 'it has not started';
  /** A controller that its webhook rejected while it was down has retried by this time. */
  retriesEndMs = 0;
  readonly #parts: OperatorParts;
  #requestsBeforeStart = 0;
  #killedAtMs: number | undefined;
  #probing: { readonly end: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
    this.launcher = parts.launcher;
  }

  /** Whether it has made a request since its last start. */
  get hasConnected(): boolean {
    return this.#parts.recorder.requestCount > this.#requestsBeforeStart;
  }

  get isReady(): boolean {
    return this.whyUnready === undefined && this.hasConnected;
  }

  /** Starts the operator. Its Leases expire first, so it need not wait for an earlier process. */
  async start(): Promise<void> {
    const { recorder, testbed } = this.#parts;
    await recorder.poll();
    const headers = { 'content-type': 'application/merge-patch+json' };
    const patch = { method: 'PATCH', headers, body: JSON.stringify(EXPIRED_LEASE) };
    for (const path of recorder.leases) await testbed.send(path, patch);
    this.#requestsBeforeStart = recorder.requestCount;
    await this.launcher.start();
    this.isUp = true;
    const end = new AbortController();
    this.#probing = { end, ended: this.#probe(end.signal) };
  }

  async kill(): Promise<void> {
    this.#killedAtMs = this.#parts.clock.monotonicMs();
    await Promise.all([this.launcher.kill(), this.#markDown()]);
  }

  async stop(): Promise<void> {
    await this.#markDown();
    await this.launcher.stop();
  }

  async #markDown(): Promise<void> {
    this.isUp = false;
    this.#probing?.end.abort();
    await this.#probing?.ended;
    this.whyUnready = 'it has not started';
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const { clock, testbed } = this.#parts;
    while (!signal.aborted) {
      this.whyUnready = await this.launcher
        .whyUnready(signal)
        .catch((error: unknown) => (error as Error).message);
      if (this.whyUnready === undefined) break;
      await delay(clock, READINESS_INTERVAL_MS, signal);
    }
    if (this.#killedAtMs === undefined || !testbed.hasWebhooks) return;
    // A backoff that doubles is never longer than the failures before it have lasted.
    this.retriesEndMs = 2 * clock.monotonicMs() - this.#killedAtMs;
  }
}
