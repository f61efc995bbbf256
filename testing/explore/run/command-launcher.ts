/** Runs an operator that was given as a command. */
import { dirname } from 'node:path';
import type { Scenario } from '../model/scenario';
import type { Launcher } from './operator';
import { describeExit } from '../../command/start-command';
import { Process, type ProcessOptions } from './process';
import { servesTls, whyNotReady } from './readiness';
import type { Testbed } from './testbed';

/** The command, and where it runs. */
export interface CommandLaunch extends Omit<ProcessOptions, 'temporaryDirectory'> {
  readonly scenario: Scenario;
  readonly testbed: Testbed;
  /** Ends the last process of a run. */
  readonly stop: (process: Process) => Promise<void>;
}

/** Starts and stops the operator's command during one run. */
export class CommandLauncher implements Launcher {
  readonly #launch: CommandLaunch;
  readonly #options: Pick<ProcessOptions, 'env' | 'temporaryDirectory'>;
  #process: Process | undefined;

  constructor(launch: CommandLaunch) {
    const { testbed } = launch;
    const env = { ...launch.env, KUBECONFIG: testbed.operatorKubeconfig };
    this.#launch = launch;
    this.#options = { env, temporaryDirectory: testbed.directory };
  }

  get isBusy(): boolean {
    return this.#process?.isBusy === true;
  }

  get lastLines(): readonly string[] {
    return this.#process?.lastLines ?? [];
  }

  async start(): Promise<void> {
    const { command, cwd, onOutput } = this.#launch;
    this.#process = await Process.start({ command, cwd, onOutput, ...this.#options });
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async stop(): Promise<void> {
    if (this.#process !== undefined) await this.#launch.stop(this.#process);
  }

  async findExit(): Promise<string | undefined> {
    const exit = this.#process?.exit;
    if (exit === undefined) return undefined;
    await this.kill();
    return describeExit(exit);
  }

  /** Checks the webhook port and `ready`, which often passes long before that port listens. */
  async whyUnready(signal: AbortSignal): Promise<string | undefined> {
    const { scenario, testbed, env } = this.#launch;
    const { webhooks } = testbed.ports;
    if (webhooks !== undefined && !(await servesTls(webhooks, signal))) {
      return `nothing serves TLS on its webhook port ${webhooks.port} ($KEELSON_WEBHOOK_PORT)`;
    }
    const options = { env, testbed, cwd: dirname(scenario.file) };
    return scenario.ready && whyNotReady(scenario.ready, options, signal);
  }
}
