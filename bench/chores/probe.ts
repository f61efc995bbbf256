/** Another client of the store. It has its own process, so that the load cannot delay it. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { builtPath } from '../../base/node/package-info';
import type { Waits } from './waits';

/** The waits of puts, and of linearizable gets. */
export interface ProbeResult {
  readonly puts: Waits;
  readonly gets: Waits;
}

/** The handle of that process. */
export class Probe {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async start(): Promise<Probe> {
    const child = fork(builtPath('bench/chores/entry.ts'), { execArgv: [] });
    child.once('exit', (code) => {
      if (!child.killed) throw new Error(`The probe exited with ${String(code)}`);
    });
    await once(child, 'message');
    return new Probe(child);
  }

  /** Resolves when it sends requests to these members. */
  async begin(urls: readonly string[]): Promise<void> {
    await this.#ask(urls);
  }

  /** Waits for the open requests. */
  async end(): Promise<ProbeResult> {
    return (await this.#ask([])) as ProbeResult;
  }

  close(): void {
    this.#child.kill();
  }

  async #ask(urls: readonly string[]): Promise<unknown> {
    this.#child.send(urls);
    const [answer] = (await once(this.#child, 'message')) as unknown[];
    return answer;
  }
}
