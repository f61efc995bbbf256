/** Progress of a long-running command. */
import { RealClock } from '../../base/node';
import { withExtendedTimeout } from '../../runtime/etcd/member/systemd';
import { describeProgress, loggedProgress, type OnProgress } from '../../backup/file/progress';
import { escapeControls } from '../../base/encoding/escape-controls';
import { printError } from './print';

/** A line on stderr that is updated in place. Prints nothing unless stderr is a terminal. */
export class ProgressLine {
  #shown = '';

  show({ name, done, total }: { name: string; done: number; total: number }): void {
    this.#write(`${name}: ${done} of ${total}`);
  }

  showBytes(name: string, bytes: number): void {
    this.#write(describeProgress(name, bytes));
  }

  clear(): void {
    this.#write('');
  }

  #write(text: string): void {
    if (!process.stderr.isTTY || text === this.#shown) return;
    this.#shown = text;
    process.stderr.write(`\r\u001b[K${escapeControls(text)}`);
  }
}

/**
 * Shows the bytes that `run` reports: in place on a terminal, and otherwise as a line every few
 * seconds. Meanwhile, a unit of systemd does not time out.
 */
export function withProgress<T>(
  run: (onProgress: OnProgress, clear: () => void) => Promise<T>,
): Promise<T> {
  const line = new ProgressLine();
  const clock = new RealClock();
  const onProgress: OnProgress = process.stderr.isTTY
    ? (step, bytes) => line.showBytes(step, bytes)
    : loggedProgress(clock, printError);
  const clear = (): void => line.clear();
  process.stderr.off('error', ignoreLostProgress).on('error', ignoreLostProgress);
  return withExtendedTimeout(clock, () => run(onProgress, clear)).finally(clear);
}

/** Ignores a failed write of progress: a closed pipe or a full log disk must not end a backup. */
function ignoreLostProgress(): void {}
