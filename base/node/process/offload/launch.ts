/** Starts a helper. This loads little, so that a program can load its own part meanwhile. */
import { isRunByLoader, isPackaged } from '../is-packaged';
import type { Helper, HelperEnding, Running } from './contract';
import { startInProcess, type ProcessOptions } from './in-process';
import type * as InThread from './in-thread';

/** What to run, and with which settings. */
export type HelperOptions = ProcessOptions & InThread.ThreadOptions;

/** Runs `script`, which calls `beginHelper`. A start that fails shows in `ended`. */
export function launchHelper(script: string, options: HelperOptions): Helper {
  return new LaunchedHelper(script, options);
}

/** Keeps what the program sends until the helper runs, since a start may have to be repeated. */
class LaunchedHelper implements Helper {
  readonly ended: Promise<HelperEnding>;
  readonly fellBack: Promise<Error>;
  readonly #killed = new AbortController();
  readonly #waiting: ((running: Running) => void)[] = [];
  #running: Running | undefined;

  constructor(script: string, options: HelperOptions) {
    const fellBack = Promise.withResolvers<Error>();
    this.fellBack = fellBack.promise;
    this.ended = start(script, options, this.#killed.signal, fellBack.resolve).then(
      (running) => {
        this.#running = running;
        for (const step of this.#waiting.splice(0)) step(running);
        return running.ended;
      },
      (error: unknown) => ({ error: error as Error }),
    );
  }

  write(bytes: Uint8Array): void {
    this.#whenRunning((running) => running.write(bytes));
  }

  listen(onBytes: (chunk: Buffer) => void): void {
    this.#whenRunning((running) => running.listen(onBytes));
  }

  end(): void {
    this.#whenRunning((running) => running.end());
  }

  kill(): void {
    this.#killed.abort(new Error('its helper was stopped while it started'));
    this.#whenRunning((running) => running.kill());
  }

  #whenRunning(step: (running: Running) => void): void {
    if (this.#running === undefined) this.#waiting.push(step);
    else step(this.#running);
  }
}

async function start(
  script: string,
  options: HelperOptions,
  signal: AbortSignal,
  onFallback: (error: Error) => void,
): Promise<Running> {
  if (mayStartProcess()) {
    try {
      return await startInProcess(script, options, signal);
    } catch (error) {
      signal.throwIfAborted();
      onFallback(error as Error);
    }
  }
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
  return (require('./in-thread') as typeof InThread).startInThread(script, options);
}

function mayStartProcess(): boolean {
  const { permission } = process as Partial<NodeJS.Process>;
  // Deno's executable takes other arguments.
  if ('Deno' in globalThis) return false;
  return permission?.has('child') !== false && !isPackaged() && !isRunByLoader();
}
