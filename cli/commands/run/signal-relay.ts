/** Passes the signals of `keelson run` on to its command, whose teardown still needs the server. */
import { onParentExit } from '../../../testing/command/parent';
import { exitCodeOf, type RunningCommand } from '../../../testing/command/start-command';

const RELAYED = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;

/** Signals that a terminal sends to the command itself. A second would cut its teardown short. */
const FROM_KEYBOARD: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT'];

/** Handles the signals of this process from its creation on. */
export class SignalRelay {
  readonly sharesTerminal: boolean;
  #command: RunningCommand | undefined;
  #early: NodeJS.Signals | undefined;

  constructor({ sharesTerminal }: Pick<SignalRelay, 'sharesTerminal'>) {
    this.sharesTerminal = sharesTerminal;
    for (const signal of RELAYED) process.on(signal, () => this.#relay(signal));
    onParentExit(() => {
      if (this.#command === undefined) this.#early = 'SIGTERM';
      // The run goes on from the command's exit.
      else void this.#command.stop();
    });
  }

  /** Set if the run was told to stop before it had a command. */
  get earlyExitCode(): number | undefined {
    return this.#early && exitCodeOf(this.#early);
  }

  attach(command: RunningCommand): void {
    this.#command = command;
  }

  #relay(signal: NodeJS.Signals): void {
    if (this.#command === undefined) this.#early = signal;
    else if (!this.sharesTerminal || !FROM_KEYBOARD.includes(signal)) this.#command.signal(signal);
  }
}
