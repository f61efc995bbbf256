/**
 * Checks what the members of a simulated `startRaftNode` cluster applied and served.
 *
 * There are two versions of the program. Both throw for an item "bad…", and only the old one for
 * "new…". Whatever a caller sees must be what the majority's version makes of the log.
 */

/** A version of the program. */
export type Version = 'old' | 'new';

/** A program's state: the items that it accepted, and the index of the last command. */
export interface ListState {
  readonly items: readonly string[];
  readonly index: number;
}

/** Whether a version throws for an item. */
export function throwsFor(version: Version, item: string): boolean {
  return item.startsWith('bad') || (version === 'old' && item.startsWith('new'));
}

/** Collects violations as the run goes. */
export class EmbeddedHistory {
  readonly violations: string[] = [];
  /** The majority's version; undefined while the voters are tied. */
  majority: Version | undefined;
  /** The highest index that any caller has seen. */
  seenIndex = 0;
  served = 0;
  readonly #log: string[] = [];
  readonly #indexes = new Map<string, number>();
  readonly #denied = new Set<string>();

  /** A member was given `item` at `index`. */
  applied(item: string, index: number): void {
    this.require((this.#log[index] ??= item) === item, `two commands at index ${index}`);
    this.require((this.#indexes.get(item) ?? index) === index, `${item} was applied twice`);
    this.require(!this.#denied.has(item), `${item} was applied after the outcome "none"`);
    this.#indexes.set(item, index);
  }

  /** A proposal failed with the outcome "none". */
  denied(item: string): void {
    this.#denied.add(item);
    this.require(!this.#indexes.has(item), `${item} had the outcome "none", but was applied`);
  }

  /** A proposal returned the length of the list, or undefined if `apply` threw. */
  answered(item: string, length: number | undefined): void {
    const index = this.#indexes.get(item) ?? NaN;
    const items = this.#serve(index);
    const expected = items.at(-1) === item ? items.length : undefined;
    this.require(length === expected, `${item} returned ${length} instead of ${expected}`);
  }

  /** A member let a state out. A read must include `floor`, the index seen before it began. */
  exposed({ items, index }: ListState, floor = 0): void {
    this.require(index >= floor, `a read at index ${index} followed one at ${floor}`);
    const isRight = items.join() === this.#serve(index).join();
    this.require(isRight, `a state at index ${index} is not the majority's`);
  }

  /** A member of this version stopped because of the command at `index`. */
  diverged(version: Version, index: number): void {
    this.require(version !== this.majority, 'a member of the majority stopped');
    const isDisputed = this.#log[index]?.startsWith('new') === true;
    this.require(isDisputed, `a member blamed index ${index}, which is not disputed`);
  }

  require(isMet: boolean, violation: string): void {
    if (!isMet) this.violations.push(violation);
  }

  #serve(index: number): readonly string[] {
    this.served += 1;
    this.seenIndex = Math.max(this.seenIndex, index);
    const commands = Object.values(this.#log.slice(0, index + 1));
    const isDisputed = commands.some((item) => item.startsWith('new'));
    this.require(this.majority !== undefined || !isDisputed, `index ${index} was served in a tie`);
    return commands.filter((item) => !throwsFor(this.majority ?? 'old', item));
  }
}
