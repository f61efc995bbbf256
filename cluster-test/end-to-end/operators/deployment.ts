/** Runs an operator as a Deployment would, restarting it whenever it exits. */
import { spawn, type ChildProcess } from 'node:child_process';

/** A supervised operator process. */
export class Deployment {
  readonly #program: string;
  readonly #env: NodeJS.ProcessEnv;
  #process: ChildProcess | undefined;
  #output = '';

  /** Starts the script at `program` for the cluster of `KUBECONFIG` in `env`. */
  constructor(program: string, env: NodeJS.ProcessEnv) {
    this.#program = program;
    this.#env = { ...process.env, ...env };
    this.#start();
  }

  /** The operator's output, across restarts. */
  get output(): string {
    return this.#output;
  }

  /** Kills the operator without restarting it. */
  stop(): void {
    const running = this.#process;
    this.#process = undefined;
    running?.kill('SIGKILL');
  }

  #start(): void {
    const child = spawn(process.execPath, [this.#program], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#process = child;
    const collect = (chunk: Buffer): void => {
      this.#output += chunk.toString();
    };
    child.stdout.on('data', collect);
    child.stderr.on('data', collect);
    child.once('exit', () => {
      if (this.#process === child) this.#start();
    });
  }
}
