/** Starts the user's commands for one run, and keeps their output. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { escapeLines } from '../../../base/encoding/escape-controls';
import { RUN_DIR_VARIABLE } from '../../../setup/settings/cluster-settings';
import { startCommand, type RunningCommand } from '../../command/start-command';
import type { Timeline } from './timeline';

export interface ProgramsOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The folder of the run. */
  readonly directory: string;
  readonly timeline: Timeline;
}

/** A started command. */
export interface Program {
  readonly running: RunningCommand;
  /** The end of its output, safe for a terminal, and complete once the command has ended. */
  readonly tail: () => string;
}

const TAIL_LENGTH = 2000;
/** Output without newlines, such as a progress bar, is cut into lines of this length. */
const LINE_LENGTH_MAX = 16_384;

/** The commands of one run. */
export class Programs {
  readonly #options: ProgramsOptions;

  constructor(options: ProgramsOptions) {
    this.#options = options;
  }

  /** The output goes to `NAME.log`, and to the timeline unless the command `isQuiet`. */
  async start(
    name: string,
    command: readonly string[],
    { env, isQuiet = false }: { readonly env: NodeJS.ProcessEnv; readonly isQuiet?: boolean },
  ): Promise<Program> {
    const { cwd, directory, timeline } = this.#options;
    let tail = '';
    let partial = '';
    const onOutput = (text: string): void => {
      appendFileSync(join(directory, `${name}.log`), text);
      tail = (tail + text).slice(-TAIL_LENGTH);
      if (isQuiet) return;
      const lines = (partial + text).split(/\r?\n/);
      partial = (lines.at(-1) ?? '').length > LINE_LENGTH_MAX ? '' : (lines.pop() ?? '');
      for (const line of lines) timeline.output(name, line);
    };
    const running = await startCommand(command, {
      cwd,
      env: { ...this.#options.env, [RUN_DIR_VARIABLE]: directory, ...env },
      outputPath: join(directory, `.${name}.pipe`),
      onOutput,
    });
    return { running, tail: () => escapeLines(tail.replaceAll('\r\n', '\n').trim()) };
  }
}
