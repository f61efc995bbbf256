/** Gives each job a server of its own, and runs the operator on it. */
import type { ServiceContext } from '../../../runtime/service';
import type { RunScenario } from '../model/run-request';
import type { Scenario } from '../model/scenario';
import { CommandLauncher } from './command-launcher';
import { homeOf } from './home';
import type { Origin } from './origin';
import { PodLauncher } from './pod-launcher';
import type { Process, ProcessOptions } from './process';
import { runScenario } from './run';
import { Testbed } from './testbed';

export interface JobsOptions extends Omit<ProcessOptions, 'temporaryDirectory'> {
  readonly scenario: Scenario;
  readonly origin: Origin;
  readonly context: ServiceContext;
  /** Ends all runs. */
  readonly signal: AbortSignal;
}

/** The longest grace period of a stopping operator, so that Ctrl-C is quick at any patience. */
const STOP_GRACE_MS_MAX = 5000;

/** The testbeds of one exploration. Each starts when its job is first used. */
export class Jobs {
  readonly #options: JobsOptions;
  readonly #testbeds = new Map<number, Promise<Testbed>>();
  readonly #runs = new Set<Promise<unknown>>();
  #ignoresSigterm = false;

  constructor(options: JobsOptions) {
    this.#options = options;
  }

  get warnings(): readonly string[] {
    const seconds = this.#stopGraceMs() / 1000;
    if (!this.#ignoresSigterm) return [];
    return [`the operator did not exit within ${seconds} s of SIGTERM, so it was killed.`];
  }

  testbedOf(job: number): Promise<Testbed> {
    const { origin, scenario, context } = this.#options;
    return this.#testbeds.getOrInsertComputed(job, () => Testbed.fork(origin, scenario, context));
  }

  runnerOf(job: number, onIdle: (isIdle: boolean) => void): RunScenario {
    const { context, signal } = this.#options;
    const run: RunScenario = async (request) => {
      signal.throwIfAborted();
      const testbed = await this.testbedOf(job);
      const env = {
        ...withoutClusterAccess(this.#options.env),
        ...testbed.ports.env,
        HOME: homeOf(testbed, this.#options.env),
        KEELSON_JOB: String(job),
      };
      const stop = (process: Process): Promise<void> => this.#stop(process);
      const { clock } = context;
      const { pods } = testbed;
      const launch = { ...this.#options, testbed, env, clock, stop };
      const launcher =
        pods === undefined ? new CommandLauncher(launch) : new PodLauncher({ ...launch, pods });
      return runScenario({ ...request, testbed, launcher, env, clock, signal, onIdle });
    };
    return (request) => {
      const running = run(request).finally(() => this.#runs.delete(running));
      this.#runs.add(running);
      return running;
    };
  }

  /** Waits for the runs in progress, so abort the signal first. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#runs);
    const testbeds = await Promise.allSettled(this.#testbeds.values());
    await Promise.all(
      testbeds.flatMap((each) => (each.status === 'fulfilled' ? [each.value.close()] : [])),
    );
  }

  async #stop(process: Process): Promise<void> {
    if (this.#ignoresSigterm) return process.kill();
    const { wasKilled } = await process.stop(this.#stopGraceMs());
    this.#ignoresSigterm ||= wasKilled;
  }

  #stopGraceMs(): number {
    return Math.min(this.#options.scenario.timing.patienceMs, STOP_GRACE_MS_MAX);
  }
}

/** Unsets the in-cluster variables, which many clients in a CI Pod would prefer to `KUBECONFIG`. */
function withoutClusterAccess(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, KUBERNETES_SERVICE_HOST: undefined, KUBERNETES_SERVICE_PORT: undefined };
}
