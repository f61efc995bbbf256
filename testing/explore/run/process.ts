/** The operator, or the shell of a step. */
import { readdirSync, readFileSync } from 'node:fs';
import { startCommand, type CommandExit, type RunningCommand } from '../../command/start-command';

export interface ProcessOptions {
  readonly command: readonly string[];
  readonly cwd: string | undefined;
  readonly env: NodeJS.ProcessEnv;
  readonly temporaryDirectory: string;
  readonly onOutput?: ((text: string) => void) | undefined;
}

const OUTPUT_LENGTH_MAX = 4000;

/** How many lines of a process a report shows. */
export const OUTPUT_LINES_MAX = 8;

/** A command with its latest output. */
export class Process {
  /** Undefined while it runs. */
  exit: CommandExit | undefined;
  readonly exited: Promise<CommandExit>;
  readonly #command: RunningCommand;
  readonly #output: { text: string };

  static async start({ command, cwd, onOutput, ...rest }: ProcessOptions): Promise<Process> {
    const output = { text: '' };
    const running = await startCommand(command, {
      ...rest,
      ...(cwd !== undefined && { cwd }),
      onOutput: (text) => {
        output.text = (output.text + text).slice(-OUTPUT_LENGTH_MAX);
        onOutput?.(text);
      },
    });
    return new Process(running, output);
  }

  private constructor(command: RunningCommand, output: { text: string }) {
    this.#command = command;
    this.#output = output;
    this.exited = command.exited.then((exit) => (this.exit = exit));
  }

  /** Whether one of its threads runs or waits for a CPU or disk. Always false except on Linux. */
  get isBusy(): boolean {
    return this.exit === undefined && isBusy(this.#command.pid);
  }

  /** Complete once it is stopped or killed. */
  get lastLines(): readonly string[] {
    const lines = this.#output.text.split('\n').filter((line) => line.trim() !== '');
    return lines.slice(-OUTPUT_LINES_MAX);
  }

  kill(): Promise<void> {
    return this.#command.kill();
  }

  stop(graceMs: number): Promise<{ readonly wasKilled: boolean }> {
    return this.#command.stop(graceMs);
  }
}

/** See {@link Process.isBusy}. It includes the descendants. */
export function isBusy(pid: number): boolean {
  try {
    return readdirSync(`/proc/${pid}/task`).some((thread) => {
      const read = (file: string): string =>
        readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'latin1');
      const stat = read('stat');
      // The state follows the name, which is in parentheses and may contain some.
      if ('RD'.includes(stat.charAt(stat.lastIndexOf(')') + 2))) return true;
      return read('children').match(/\d+/g)?.map(Number).some(isBusy) === true;
    });
  } catch {
    // The process or thread has just ended, or there is no /proc.
    return false;
  }
}
