/** The nftables rules of one network namespace. */
import type { Programs } from './programs';
import { BASE_RULES, rulesOf, transactions, type Routing, type Rules } from './rules';

/** Sends the kernel only what has changed. */
export class RuleTable {
  readonly #send: (transaction: string) => Promise<void>;
  readonly #routing: () => Routing;
  /** Undefined at first and after a failure, when all rules are written again. */
  #applied: Rules | undefined;
  #marks = new Map<string, number>();
  #lastMark = 0;
  #last: Promise<unknown> = Promise.resolve();
  #waiting: Promise<void> | undefined;

  constructor(programs: Programs, pid: Promise<number>, routing: () => Routing) {
    // nft opens its input by name, which fails for the socket that Node.js gives a child.
    this.#send = async (transaction) => programs.run(await pid, ['cat | nft -f -'], transaction);
    this.#routing = routing;
  }

  /** Resolves once the current routes are in effect. Calls during an update share the next one. */
  update(): Promise<void> {
    this.#waiting ??= this.#last.then(() => this.#apply());
    this.#last = this.#waiting.catch(() => undefined);
    return this.#waiting;
  }

  /** The current rules. A target that returns gets a new mark, so it takes no old client back. */
  #wanted(): Rules {
    const known = this.#marks;
    this.#marks = new Map();
    return rulesOf(this.#routing(), (target) => {
      const mark = this.#marks.get(target) ?? known.get(target) ?? ++this.#lastMark;
      this.#marks.set(target, mark);
      return mark;
    });
  }

  async #apply(): Promise<void> {
    this.#waiting = undefined;
    const before = this.#applied;
    const after = this.#wanted();
    this.#applied = undefined;
    const all = [...transactions(before ?? new Map(), after)];
    if (before === undefined) all[0] = BASE_RULES + (all[0] ?? '');
    for (const transaction of all) await this.#send(transaction);
    this.#applied = after;
  }
}
