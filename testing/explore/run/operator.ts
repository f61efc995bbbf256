/** The operator under test, across its restarts within one run. */
import { Process, type ProcessOptions } from './process';
import type { Recorder } from './recorder';
import type { Testbed } from './testbed';

/** Clients differ in whether they go by the holder, or by the time of the last renewal. */
const EXPIRED_LEASE = {
  spec: { holderIdentity: '', leaseDurationSeconds: 1, renewTime: '2000-01-01T00:00:00.000000Z' },
};

/** Starts and kills the operator's process. */
export class Operator {
  /** Undefined while it is down on purpose. */
  process: Process | undefined;
  readonly #options: ProcessOptions;
  readonly #testbed: Testbed;
  readonly #recorder: Recorder;
  #requestsBeforeStart = 0;

  constructor(options: ProcessOptions, testbed: Testbed, recorder: Recorder) {
    this.#options = options;
    this.#testbed = testbed;
    this.#recorder = recorder;
  }

  /** Whether its current process has made a request. */
  get hasConnected(): boolean {
    return this.#recorder.requestCount > this.#requestsBeforeStart;
  }

  async start(): Promise<void> {
    await this.#recorder.poll();
    this.#requestsBeforeStart = this.#recorder.requestCount;
    this.process = await Process.start(this.#options);
  }

  /** Sends SIGKILL. Its Leases expire at once, so that the next process need not wait for them. */
  async kill(): Promise<void> {
    const { process } = this;
    this.process = undefined;
    await process?.kill();
    await this.#recorder.poll();
    const headers = { 'content-type': 'application/merge-patch+json' };
    const patch = { method: 'PATCH', headers, body: JSON.stringify(EXPIRED_LEASE) };
    for (const path of this.#recorder.leases) await this.#testbed.send(path, patch);
  }
}
