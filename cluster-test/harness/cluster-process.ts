/**
 * A cluster process that the harness kills, stops and restarts. If it exits on its own, it is
 * restarted as under `keelson up`, and the exit is recorded, since it may reveal a bug.
 */
import {
  startChild,
  type ChildEnd,
  type ChildSpec,
  type RunningChild,
} from '../../runtime/supervisor/child-process';
import type { Guard } from '../../runtime/faults/guard';

/** An exit that the harness did not request. */
export interface OwnEnd {
  readonly name: string;
  readonly atMs: number;
  /** For example, `exit code 1: Cannot …`. */
  readonly how: string;
}

/** The command to run, and callbacks for its lifecycle. */
export interface ClusterProcessOptions {
  readonly spec: ChildSpec;
  readonly guard: Pick<Guard, 'started' | 'ended'>;
  readonly onReady: () => void;
  readonly onOwnEnd: (end: OwnEnd) => void;
}

const RESTART_MS = 300;
/** A paused process cannot handle a stop request, so it is killed after this time. */
const STOP_MS = 20_000;

/** A named process of the cluster, across its restarts. */
export class ClusterProcess {
  readonly name: string;
  readonly role: ChildSpec['role'];
  readonly #options: ClusterProcessOptions;
  #running: RunningChild | undefined;
  #isWanted = false;
  /** It has been asked to exit, and has not yet. */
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

  /** `paused` means stopped by SIGSTOP. */
  get state(): 'dead' | 'starting' | 'running' | 'paused' {
    if (this.#running === undefined) return 'dead';
    if (this.#isPaused) return 'paused';
    return this.#isReady ? 'running' : 'starting';
  }

  /** Starts it unless it is running, and keeps it running from now on. */
  start(): void {
    if (this.#isRetired) return;
    this.#isWanted = true;
    if (this.#running === undefined) this.#spawn();
  }

  /** Resolves when it reports that it is ready, or has been retired. */
  async ready(): Promise<void> {
    while (!this.#isReady && !this.#isRetired) await this.#change();
  }

  /** Sends SIGKILL and resolves on exit. It stays down until `start`. */
  async kill(): Promise<void> {
    await this.#end((running) => running.kill('SIGKILL'));
  }

  /** Stops it gracefully, as `keelson up` does, or by SIGTERM. */
  async stop(how: 'order' | 'SIGTERM' = 'order'): Promise<void> {
    const late = setTimeout(() => this.#running?.kill('SIGKILL'), STOP_MS);
    await this.#end((running) => (how === 'order' ? running.stop() : running.kill(how)));
    clearTimeout(late);
  }

  /** Stops it permanently, after its member was removed. */
  async retire(): Promise<void> {
    this.#isRetired = true;
    this.#changed();
    await this.stop();
  }

  /** Simulates the death of its supervisor; resolves when it has exited. */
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
    // A process that failed to spawn has no pid, and `kill -1` would signal every process.
    if (running.pid > 0) guard.started(running.pid);
  }

  #over(end: ChildEnd): void {
    const wasAsked = this.#isEnding;
    this.#running = undefined;
    this.#isReady = false;
    this.#isPaused = false;
    this.#isEnding = false;
    if (this.#isWanted && end.isFinal !== true) {
      // `start` was called while it was exiting.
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

  /** Ends the current process with `ask`, and waits for its exit. */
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
