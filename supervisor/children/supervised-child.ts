/**
 * One supervised process, across its restarts. It is in one state:
 *
 *   starting --ready--> running --ends--> waiting --delay over--> starting
 *      |                                    ^
 *      +------------ends before ready-------+        stopping --ends--> ended
 *
 * The first restart of a child that had been running comes at once; one that keeps failing waits
 * twice as long each time, up to a limit, and is reported with its own last message: at the first
 * failure, whenever the message changes, and then at the 8th, 16th, 32nd … try, not at each.
 * A child that was told to exit stays down until `start`.
 */
import { backoff } from '../../base/backoff';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { BackupStatus } from '../../backup/schedule/status';
import type { ChildPlaces } from '../../setup/connect/up-file';
import { startChild, type ChildEnd, type ChildSpec, type RunningChild } from './child-process';

/** How children are started, restarted and reported. */
export interface SupervisorOptions {
  readonly clock: Clock;
  readonly restart: boolean;
  /** Prints one line for the user. */
  readonly say: (line: string) => void;
  /** Called after each change of what runs. */
  readonly onChange?: () => void;
  /** Called when a child has exited for good. */
  readonly onFinalExit?: (end: ChildEnd) => void;
  /** Called at any other exit that was not requested, with the exit code and last message. */
  readonly onCrash?: (name: string, description: string) => void;
  readonly backoff?: Partial<Backoff>;
  /** Replaces `startChild`, for example to add arguments or environment variables. */
  readonly start?: typeof startChild;
}

/** The delays between the tries to start a child that keeps failing. */
interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
  /** A child that has run so long without ending is no longer a failing one. */
  readonly stableMs: number;
}

/** The result of one attempt to start. */
export interface StartResult {
  readonly failure?: string;
}

const BACKOFF: Backoff = { firstMs: 200, maxMs: 10_000, stableMs: 10_000 };
/** Longer than a process gives itself to stop. A paused one needs the kill that follows. */
const GRACE_MS = 20_000;

type ChildState =
  | { readonly kind: 'starting'; readonly running: RunningChild }
  | { readonly kind: 'running'; readonly running: RunningChild; readonly sinceMs: number }
  | { readonly kind: 'waiting'; readonly cancel: Cancel }
  | { readonly kind: 'stopping'; readonly running: RunningChild; readonly startsAgain: boolean }
  | { readonly kind: 'ended' };

/** A replica or an API server, with the controls that its owner and injected faults use. */
export class SupervisedChild {
  readonly spec: ChildSpec;
  readonly #options: SupervisorOptions;
  readonly #onHint: (message: string) => void;
  readonly #backoff: Backoff;
  readonly #waiters: (() => void)[] = [];
  #state: ChildState = { kind: 'ended' };
  #places: ChildPlaces;
  #wasReady = false;
  #isPaused = false;
  #isRetired = false;
  /** Failed starts in a row. */
  #failures = 0;
  #lastSaid: string | undefined;
  #lastEnd: ChildEnd | undefined;
  #backups: BackupStatus | undefined;

  /** `addresses` are the planned ones. Nothing runs until `start`. */
  constructor(
    spec: ChildSpec,
    addresses: readonly string[],
    options: SupervisorOptions,
    onHint = options.say,
  ) {
    this.spec = spec;
    this.#places = { addresses };
    this.#options = options;
    this.#onHint = onHint;
    this.#backoff = { ...BACKOFF, ...options.backoff };
  }

  /** Undefined while it is down. */
  get pid(): number | undefined {
    return this.#running?.pid;
  }

  /** Where it listens: as planned, until it was ready once. */
  get places(): ChildPlaces {
    return this.#places;
  }

  /** Whether it said that it is ready, and has not been told to exit or ended since. */
  get isReady(): boolean {
    return this.#state.kind === 'running';
  }

  get wasReady(): boolean {
    return this.#wasReady;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** How its last process ended. */
  get lastEnd(): ChildEnd | undefined {
    return this.#lastEnd;
  }

  /** Starts it if it is down, or after its exit if it is stopping. */
  start(): void {
    if (this.#isRetired) return;
    if (this.#state.kind === 'stopping') this.#state = { ...this.#state, startsAgain: true };
    else if (this.#state.kind === 'ended') this.#run();
  }

  /** Resolves when the current start has succeeded or failed. */
  started(): Promise<StartResult> {
    return this.#when(() => {
      if (this.isReady) return {};
      if (this.#running !== undefined) return undefined;
      return { failure: this.#lastSaid ?? 'it was stopped' };
    });
  }

  /** Resolves when it is ready or retired, however many attempts that takes. */
  async ready(): Promise<void> {
    await this.#when(() => this.isReady || this.#isRetired || undefined);
  }

  /** Asks it to stop, and kills it after `graceMs`. Resolves when it has exited. */
  stop(graceMs = GRACE_MS): Promise<void> {
    return this.#end((running) => running.stop(), graceMs);
  }

  /** Ends it with a signal. Resolves when it has exited. */
  kill(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    return this.#end((running) => running.kill(signal), GRACE_MS);
  }

  /** Closes its channel, as the death of its supervisor would. Resolves when it has exited. */
  abandon(): Promise<void> {
    return this.#end((running) => running.abandon(), GRACE_MS);
  }

  pause(): void {
    this.#isPaused = this.#running !== undefined;
    this.#running?.kill('SIGSTOP');
  }

  resume(): void {
    if (this.#isPaused) this.#running?.kill('SIGCONT');
    this.#isPaused = false;
  }

  /** Prevents all further starts. A process that runs is left running. */
  retire(): void {
    this.#isRetired = true;
    this.#cancelRestart();
    this.#wake();
  }

  renewCertificates(): void {
    this.#running?.renewCertificates();
  }

  /** Sends the state of the backups now, and after each start. */
  reportBackups(status: BackupStatus): void {
    this.#backups = status;
    if (this.isReady) this.#running?.reportBackups(status);
  }

  get #running(): RunningChild | undefined {
    return 'running' in this.#state ? this.#state.running : undefined;
  }

  #run(): void {
    const start = this.#options.start ?? startChild;
    // Its other addresses are planned; that of its metrics is known once it is ready.
    this.#places = { addresses: this.#places.addresses };
    let running: RunningChild;
    try {
      running = start(this.spec, {
        onReady: (places) => this.#ready(running, places),
        onEnd: (end) => this.#ended(end),
        onHint: this.#onHint,
      });
    } catch (error) {
      // No process was made: its log cannot be opened, or the system has none left.
      const how = `failed: ${error instanceof Error ? error.message : String(error)}`;
      this.#ended({ how, lastMessage: undefined });
      return;
    }
    this.#state = { kind: 'starting', running };
    this.#changed();
  }

  #ready(running: RunningChild, places: ChildPlaces): void {
    if (this.#state.kind !== 'starting') return;
    this.#state = { kind: 'running', running, sinceMs: this.#options.clock.monotonicMs() };
    this.#places = places;
    this.#wasReady = true;
    this.spec.onReady?.();
    if (this.#backups !== undefined) running.reportBackups(this.#backups);
    if (this.#failures > 0) this.#options.say(`${this.spec.name} is running again`);
    this.#changed();
  }

  async #end(ask: (running: RunningChild) => void, graceMs: number): Promise<void> {
    this.#cancelRestart();
    const running = this.#running;
    if (running === undefined) return;
    this.#state = { kind: 'stopping', running, startsAgain: false };
    ask(running);
    const cancel = this.#options.clock.after(graceMs, () => {
      this.#options.say(`${this.spec.name} did not stop within ${graceMs / 1000} s; killing it`);
      running.kill('SIGKILL');
    });
    await this.#when(() => this.#running !== running || undefined);
    cancel();
  }

  #ended(end: ChildEnd): void {
    const state = this.#state;
    this.#lastEnd = end;
    this.#isPaused = false;
    if (state.kind === 'stopping' || this.#isRetired) {
      this.#state = { kind: 'ended' };
      if (state.kind === 'stopping' && state.startsAgain) this.start();
    } else if (end.isFinal === true) {
      this.#state = { kind: 'ended' };
      const words = lastWords(end) ?? end.how;
      this.#options.say(`${this.spec.name} exited and will not be restarted: ${words}`);
      this.#options.onFinalExit?.(end);
    } else {
      this.#crashed(end);
    }
    this.#changed();
  }

  #crashed(end: ChildEnd): void {
    const { clock, restart, onCrash } = this.#options;
    const state = this.#state;
    const wasStable =
      state.kind === 'running' && clock.monotonicMs() - state.sinceMs >= this.#backoff.stableMs;
    this.#failures = wasStable ? 1 : this.#failures + 1;
    const words = lastWords(end);
    const what = words === undefined ? end.how : `${end.how}: ${words}`;
    this.#report(what);
    this.#state = restart
      ? { kind: 'waiting', cancel: clock.after(this.#delayMs(), () => this.#run()) }
      : { kind: 'ended' };
    onCrash?.(this.spec.name, what);
  }

  #cancelRestart(): void {
    if (this.#state.kind !== 'waiting') return;
    this.#state.cancel();
    this.#state = { kind: 'ended' };
  }

  #delayMs(): number {
    if (this.#failures === 1 && this.isReady) return 0;
    const { firstMs, maxMs } = this.#backoff;
    return backoff({ first: firstMs, max: maxMs }, this.#failures - 1);
  }

  #report(what: string): void {
    const failures = this.#failures;
    const isReminder = failures >= 8 && (failures & (failures - 1)) === 0;
    if (what === this.#lastSaid && !isReminder && !this.isReady) return;
    this.#lastSaid = what;
    // After a failed first start, the owner may give up instead of letting it retry.
    const isFirstStart = !this.#wasReady && failures === 1;
    const plan = isFirstStart && this.#options.restart ? '' : `; ${this.#planText()}`;
    const verb = this.isReady ? 'exited' : 'failed to start';
    const tries = failures > 1 && !this.isReady ? `, attempt ${failures}` : '';
    const pid = this.pid ?? -1;
    this.#options.say(`${this.spec.name} (process ${pid}${tries}) ${verb}, ${what}${plan}`);
  }

  #planText(): string {
    if (!this.#options.restart) return 'not restarted (--no-restart)';
    const delayMs = this.#delayMs();
    return delayMs === 0 ? 'restarting it' : `retrying in ${delayMs / 1000} s`;
  }

  /** Evaluates `outcome` now and at each change, until it returns a value. */
  #when<T>(outcome: () => T | undefined): Promise<T> {
    return new Promise((resolve) => {
      const check = (): void => {
        const value = outcome();
        if (value === undefined) this.#waiters.push(check);
        else resolve(value);
      };
      check();
    });
  }

  #wake(): void {
    for (const check of this.#waiters.splice(0)) check();
  }

  #changed(): void {
    this.#wake();
    this.#options.onChange?.();
  }
}

function lastWords({ lastMessage }: ChildEnd): string | undefined {
  return lastMessage?.replace(/\.$/, '');
}
