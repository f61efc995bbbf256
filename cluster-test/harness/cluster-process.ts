/**
 * A process of the cluster that is killed, stopped and started again on purpose. One that ends by
 * itself is started again as `keelson up` does it, and remembered: that may be what the test finds.
 */
import {
  startChild,
  type ChildEnd,
  type ChildSpec,
  type RunningChild,
} from '../../runtime/supervisor/child-process';
import type { Guard } from '../../runtime/faults/guard';

/** An end that nobody asked for. */
export interface OwnEnd {
  readonly name: string;
  readonly atMs: number;
  /** `exit code 1: Cannot …` */
  readonly how: string;
}

/** What it is made of. */
export interface ClusterProcessOptions {
  readonly spec: ChildSpec;
  readonly guard: Pick<Guard, 'started' | 'ended'>;
  readonly onReady: () => void;
  readonly onOwnEnd: (end: OwnEnd) => void;
}

const RESTART_MS = 300;
/** A process that is paused does not hear that it is to stop, and is killed then. */
const STOP_MS = 20_000;

/** One process, whoever runs under its name just now. */
export class ClusterProcess {
  readonly name: string;
  readonly role: ChildSpec['role'];
  readonly #options: ClusterProcessOptions;
  #running: RunningChild | undefined;
  #isWanted = false;
  /** Somebody asked it to end, and it has not yet. */
  #isEnding = false;
  #isRetired = false;
  #isReady = false;
  #isPaused = false;
  #restart: NodeJS.Timeout | undefined;
  #waiters: (() => void)[] = [];

  constructor(options: ClusterProcessOptions) {
    this.#options = options;
    this.name = options.spec.name;
    this.role = options.spec.role;
  }

  /** `paused` is one that was stopped by a signal. */
  get state(): 'dead' | 'starting' | 'running' | 'paused' {
    if (this.#running === undefined) return 'dead';
    if (this.#isPaused) return 'paused';
    return this.#isReady ? 'running' : 'starting';
  }

  /** Starts it unless it runs; it is kept running from now on. */
  start(): void {
    if (this.#isRetired) return;
    this.#isWanted = true;
    if (this.#running === undefined) this.#spawn();
  }

  /** Resolves when it says that it is ready, or was stopped for good. */
  async ready(): Promise<void> {
    while (!this.#isReady && !this.#isRetired) await this.#change();
  }

  /** SIGKILL; resolves when it is dead, and stays so until it is started. */
  async kill(): Promise<void> {
    await this.#end((running) => running.kill('SIGKILL'));
  }

  /** Stops it in order, as `keelson up` does, or by SIGTERM. */
  async stop(how: 'order' | 'SIGTERM' = 'order'): Promise<void> {
    const late = setTimeout(() => this.#running?.kill('SIGKILL'), STOP_MS);
    await this.#end((running) => (how === 'order' ? running.stop() : running.kill(how)));
    clearTimeout(late);
  }

  /** Stops it for good: its member was removed. */
  async retire(): Promise<void> {
    this.#isRetired = true;
    this.#changed();
    await this.stop();
  }

  /** It loses its supervisor, as if that had been killed; resolves when it has ended. */
  async abandon(): Promise<void> {
    await this.#end((running) => running.abandon());
  }

  pause(): void {
    this.#isPaused = this.#running !== undefined;
    this.#running?.kill('SIGSTOP');
  }

  resume(): void {
    this.#isPaused = false;
    this.#running?.kill('SIGCONT');
  }

  #spawn(): void {
    const { spec, guard, onReady } = this.#options;
    const running = startChild(spec, {
      onReady: () => {
        this.#isReady = true;
        onReady();
        this.#changed();
      },
      onEnd: (end) => {
        guard.ended(running.pid);
        this.#over(end);
      },
    });
    this.#running = running;
    // One that could not be started has none, and `kill -1` would mean everybody.
    if (running.pid > 0) guard.started(running.pid);
  }

  #over(end: ChildEnd): void {
    const wasAsked = this.#isEnding;
    this.#running = undefined;
    this.#isReady = false;
    this.#isPaused = false;
    this.#isEnding = false;
    if (this.#isWanted && end.isFinal !== true) {
      // Somebody else started it while it was ending.
      if (wasAsked) this.start();
      else this.#endedByItself(end);
    }
    this.#changed();
  }

  #endedByItself({ how, lastMessage }: ChildEnd): void {
    const words = lastMessage === undefined ? how : `${how}: ${lastMessage}`;
    this.#options.onOwnEnd({ name: this.name, atMs: performance.now(), how: words });
    this.#restart = setTimeout(() => {
      if (this.#isWanted) this.start();
    }, RESTART_MS);
  }

  /** Has the process that runs now end. */
  async #end(ask: (running: RunningChild) => void): Promise<void> {
    this.#isWanted = false;
    clearTimeout(this.#restart);
    const running = this.#running;
    if (running === undefined) return;
    this.#isEnding = true;
    this.#isReady = false;
    ask(running);
    while (this.#running === running) await this.#change();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #changed(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
