/** Keeps processes down or paused. One runs again only when nothing holds it any more. */
import type { SupervisedChild } from '../../supervisor/children/supervised-child';
import { Layers, type Lift } from './layers';

/** The ways in which a process can be made to exit. */
const ENDINGS = {
  SIGKILL: (child: SupervisedChild): Promise<void> => child.kill(),
  SIGTERM: (child: SupervisedChild): Promise<void> => child.kill('SIGTERM'),
  request: (child: SupervisedChild): Promise<void> => child.stop(),
  lostSupervisor: (child: SupervisedChild): Promise<void> => child.abandon(),
} as const;

/** How a process is made to exit. `request` is how its supervisor stops it. */
export type Ending = keyof typeof ENDINGS;

type ChildOf = (name: string) => SupervisedChild | undefined;

/** The holds on the processes of one cluster. Members that have left it are ignored. */
export class Holds {
  readonly #childOf: ChildOf;
  readonly #holds = new Layers<'down' | 'paused'>();

  constructor(childOf: ChildOf) {
    this.#childOf = childOf;
  }

  /** Ends the processes, and keeps them down. Resolves when they have exited. */
  async takeDown(names: readonly string[], ending: Ending): Promise<Lift> {
    const lift = this.keepDown(names);
    await this.end(names, ending);
    return lift;
  }

  /** Prevents their next start, until it is lifted. Lifting starts them. */
  keepDown(names: readonly string[]): Lift {
    const lift = this.#holds.add(names, 'down');
    return () => {
      lift();
      for (const name of names) this.revive(name);
    };
  }

  /** Resolves when the processes have exited. */
  async end(names: readonly string[], ending: Ending): Promise<void> {
    const exits = names.map(async (name) => {
      const child = this.#childOf(name);
      if (child === undefined) return;
      const exit = ENDINGS[ending](child);
      // A paused process could not shut down.
      if (ending !== 'SIGKILL') child.resume();
      await exit;
    });
    await Promise.all(exits);
  }

  /** Sends SIGSTOP, now and after each start, until it is lifted. */
  pause(name: string): Lift {
    const lift = this.#holds.add([name], 'paused');
    if (!this.#has(name, 'down')) this.#childOf(name)?.pause();
    return () => {
      lift();
      if (!this.#has(name, 'paused')) this.#childOf(name)?.resume();
    };
  }

  isHeld(name: string): boolean {
    return this.#holds.of(name).length > 0;
  }

  /** Starts a process that has exited, unless something holds it down. */
  revive(name: string): void {
    if (this.#has(name, 'down')) return;
    const child = this.#childOf(name);
    child?.start();
    if (this.#has(name, 'paused')) child?.pause();
  }

  #has(name: string, hold: 'down' | 'paused'): boolean {
    return this.#holds.of(name).includes(hold);
  }
}
