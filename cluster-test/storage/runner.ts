/**
 * Runs plans in a child process. That has few descriptors, so a run can take them all. It is
 * replaced after a failure, and after a damaged table has made LevelDB abort it.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Plan } from './plan/plan';
import { DAMAGE_NOTE } from './run/world';
import type { Order, Report } from './worker';

const OPEN_FILES_LIMIT = 512;
const ABORTS: readonly unknown[] = ['SIGABRT', 'SIGSEGV', 'SIGBUS'];
/** For a loop that never yields. A run detects other hangs itself. */
const TIMEOUT_MS = 180_000;
/** Counted like a mark. */
const ABORTED = 'process aborted by a damaged table';

export class Runner {
  #child: ChildProcess | undefined;
  #errorText = '';

  async run(plan: Plan): Promise<Report> {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-storage-'));
    const child = (this.#child ??= this.#start());
    const timeout = setTimeout(() => child.kill('SIGKILL'), TIMEOUT_MS);
    const done = new AbortController();
    try {
      child.send({ plan, directory } satisfies Order);
      const report = await Promise.race([
        once(child, 'message', done).then(([message]) => message as Report),
        once(child, 'close', done).then(() => this.#reportEnd(child, directory)),
      ]);
      if (report.failure !== undefined) await this.close();
      return report;
    } finally {
      done.abort();
      clearTimeout(timeout);
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  async close(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  #start(): ChildProcess {
    const limited = `ulimit -c 0; ulimit -n ${OPEN_FILES_LIMIT}; exec "$@"`;
    const script = join(__dirname, 'worker.js');
    const command = ['-c', limited, 'sh', process.execPath, '--enable-source-maps', script];
    const child = spawn('sh', command, { stdio: ['ignore', 'inherit', 'pipe', 'ipc'] });
    this.#errorText = '';
    child.stderr?.on('data', (text: Buffer) => (this.#errorText += text.toString()));
    return child;
  }

  #reportEnd({ signalCode, exitCode }: ChildProcess, directory: string): Report {
    this.#child = undefined;
    const isDamaged = existsSync(join(directory, DAMAGE_NOTE));
    if (isDamaged && ABORTS.includes(signalCode)) return { marks: { [ABORTED]: 1 } };
    const ending = signalCode ?? `exit code ${String(exitCode)}`;
    return { marks: {}, failure: `The process has ended with ${ending}\n${this.#errorText}` };
  }
}
