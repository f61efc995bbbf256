/** The standard streams of a container's first process, and the clients that attach to them. */
import type { Readable, Writable } from 'node:stream';
import type { ClientStreams, TerminalSize } from '../../../apiserver/workbench-surface';
import { Condition } from '../../../base/async/condition';

/** This process's ends of the streams. */
export interface ConsoleParts {
  readonly stdin: Writable | undefined;
  readonly stdout: Readable;
  /** Undefined if `stdout` carries both. */
  readonly stderr: Readable | undefined;
  /** Whether the input ends with that of its first client. */
  readonly isInputOnce: boolean;
  readonly exited: Promise<unknown>;
  readonly resize: ((size: TerminalSize) => void) | undefined;
}

/** As under a container runtime, a client that reads slowly holds the container up. */
export class ContainerConsole {
  readonly #parts: ConsoleParts;
  readonly #clients = new Set<ClientStreams>();
  readonly #changed = new Condition();
  #hasExited = false;

  constructor(parts: ConsoleParts) {
    this.#parts = parts;
    parts.stdin?.on('error', () => undefined).setMaxListeners(0);
    for (const name of ['stdout', 'stderr'] as const) {
      parts[name]?.once('close', () => this.#changed.notify());
      parts[name]?.on('data', (chunk: Buffer) => {
        for (const client of this.#clients) client[name]?.write(chunk);
        this.#pace();
      });
    }
    void parts.exited.then(() => {
      this.#hasExited = true;
      this.#pace();
    });
  }

  /** Resolves when the output ends or the client leaves. */
  readonly attach = async (client: ClientStreams): Promise<void> => {
    const { stdin, stdout, stderr, isInputOnce, resize } = this.#parts;
    let isDetached = false;
    this.#clients.add(client);
    for (const each of [client.stdout, client.stderr])
      each?.on('drain', this.#pace).once('close', this.#pace);
    if (resize !== undefined) client.onResize?.(resize);
    if (stdin?.writable !== true) client.stdin?.resume();
    else if (isInputOnce && resize === undefined)
      client.stdin?.once('close', () => stdin.end()).pipe(stdin);
    else {
      client.stdin?.pipe(stdin, { end: false });
      client.stdin?.once('end', () => {
        isDetached = true;
        this.#changed.notify();
      });
    }
    await this.#changed.until(
      () => isDetached || (stdout.closed && stderr?.closed !== false),
      client.signal,
    );
    client.stdin?.unpipe();
    this.#clients.delete(client);
    this.#pace();
  };

  /** After the exit, little is left, and the log must get all of it. */
  readonly #pace = (): void => {
    for (const name of ['stdout', 'stderr'] as const) {
      const isFull = [...this.#clients].some((client) => client[name]?.writableNeedDrain === true);
      if (isFull && !this.#hasExited) this.#parts[name]?.pause();
      else this.#parts[name]?.resume();
    }
  };
}
