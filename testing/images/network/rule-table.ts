/** The nftables rules of one network namespace. */
import type { Route } from '../../../workloads';
import type { Programs } from './programs';
import { BASE_RULES, rulesOf, transactions, type Rules } from './rules';

/** Sends the kernel only what has changed. */
export class RuleTable {
  readonly #send: (transaction: string) => Promise<void>;
  readonly #routes: () => readonly Route[];
  /** Undefined at first and after a failure, when all rules are written anew. */
  #applied: Rules | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #waiting: Promise<void> | undefined;

  constructor(programs: Programs, pid: Promise<number>, routes: () => readonly Route[]) {
    // nft opens its input by name, which fails for the socket that Node.js gives a child.
    this.#send = async (transaction) => programs.run(await pid, ['cat | nft -f -'], transaction);
    this.#routes = routes;
  }

  /** Resolves once the current routes are in effect. Calls during an update share the next one. */
  update(): Promise<void> {
    this.#waiting ??= this.#last.then(() => this.#apply());
    this.#last = this.#waiting.catch(() => undefined);
    return this.#waiting;
  }

  async #apply(): Promise<void> {
    this.#waiting = undefined;
    const [before, after] = [this.#applied, rulesOf(this.#routes())];
    this.#applied = undefined;
    const all = [...transactions(before ?? new Map(), after)];
    if (before === undefined) all[0] = BASE_RULES + (all[0] ?? '');
    for (const transaction of all) await this.#send(transaction);
    this.#applied = after;
  }
}
