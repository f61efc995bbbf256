/** An interactive bash on a pseudo-terminal, for tests that type what a reader would. */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { eventually } from '../../launch/process-cluster';

/**
 * The prompt shows the last exit code. Without echo, the output has nothing that was typed.
 * bash outlives its terminal for a moment, and a history file would appear while HOME is removed.
 */
const BASH = `env HISTFILE= 'PS1=<exit $?>' bash --norc --noediting`;
const START = `stty -echo rows 40 cols 200; exec ${BASH}`;
const PROMPT = /<exit (\d+)>$/;
const ERASE_LINE = '\r\u001b[K';

/** The reason to skip a test that needs a shell and these programs, or false. */
export function missingPrograms(...programs: string[]): string | false {
  const missing = ['script', ...programs].filter(
    (name) => spawnSync(name, ['--version']).status !== 0,
  );
  return missing.length > 0 && `not on PATH: ${missing.join(', ')}`;
}

/** One terminal. Each method that returns output also consumes it. */
export class Shell {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  #unread = '';

  constructor(cwd: string, env: NodeJS.ProcessEnv) {
    this.#child = spawn('script', ['--quiet', '--command', START, '/dev/null'], { cwd, env });
    this.#closed = once(this.#child, 'exit');
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => (this.#unread += text));
  }

  /** The output that has not been consumed, without colors or erased lines of progress. */
  get output(): string {
    const lines = this.#unread.split('\n').map((line) => line.split(ERASE_LINE).at(-1));
    return stripVTControlCharacters(lines.join('\n')).replaceAll('\r', '');
  }

  type(keys: string): void {
    this.#child.stdin.write(keys);
  }

  /** Enters a line, and returns the output up to the next prompt. The command must succeed. */
  run(line: string): Promise<string> {
    this.type(`${line}\n`);
    return this.prompt();
  }

  /** Waits for the running command to end with this exit code, and returns its output. */
  async prompt(exitCode = 0): Promise<string> {
    const prompt = await this.#waitFor(PROMPT);
    this.#unread = '';
    assert.equal(Number(prompt[1]), exitCode, prompt.input);
    return prompt.input.slice(0, prompt.index);
  }

  /** Waits for the next lines of a command that keeps running. */
  async lines(count: number): Promise<string> {
    const { 0: lines, input } = await this.#waitFor(new RegExp(`^(.*\n){${count}}`));
    this.#unread = input.slice(lines.length);
    return lines;
  }

  /** Closes the terminal, which hangs up on the running command. */
  async close(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  #waitFor(pattern: RegExp): Promise<RegExpExecArray> {
    const what = () => `${pattern} in a terminal that shows:\n${this.output}`;
    return eventually(what, () => pattern.exec(this.output) ?? undefined);
  }
}
