/**
 * An immutable map of users or roles. A changed copy shares almost all of its memory with the
 * original, so making it, and finding what differs, take no longer in a large table.
 */
import { OrderedMap } from '../../base/collections/ordered-map';

/** A user or a role. */
interface Named {
  readonly name: string;
  readonly roles?: readonly string[];
}

/** Iterates in the order of the names' UTF-16 code units. */
export class NameMap<Item extends Named> implements ReadonlyMap<string, Item> {
  readonly #items: OrderedMap<string, Item>;
  /** The items that have each role, by {@link holderId}. */
  readonly #holders: OrderedMap<string, string>;

  private constructor(items: OrderedMap<string, Item>, holders: OrderedMap<string, string>) {
    this.#items = items;
    this.#holders = holders;
  }

  /** Converts any other map once. That must never change. */
  static of<Item extends Named>(map: ReadonlyMap<string, Item>): NameMap<Item> {
    if (map instanceof NameMap) return map as NameMap<Item>;
    return CONVERTED.getOrInsertComputed(map, () => {
      const converted = new NameMap<Item>(new OrderedMap(compare), new OrderedMap(compare));
      for (const [name, item] of map) converted.#set(name, item);
      return converted;
    }) as NameMap<Item>;
  }

  get size(): number {
    return this.#items.size;
  }

  get(name: string): Item | undefined {
    return this.#items.get(name);
  }

  has(name: string): boolean {
    return this.#items.has(name);
  }

  /** A copy with these items added or replaced. */
  with(items: readonly Item[]): NameMap<Item> {
    const copy = this.#copy();
    for (const item of items) copy.#set(item.name, item);
    return copy;
  }

  without(name: string): NameMap<Item> {
    const copy = this.#copy();
    copy.#set(name, undefined);
    return copy;
  }

  holdersOf(role: string): Item[] {
    return startingWith(this.#holders, holderId(role, '')).map((name) => this.get(name) as Item);
  }

  namesStartingWith(prefix: string): string[] {
    return startingWith(this.#items, prefix).map(({ name }) => name);
  }

  /** The names whose items are not the same in `other`. */
  differingNames(other: ReadonlyMap<string, Item>): string[] {
    return this.#items.differingKeys(NameMap.of(other).#items);
  }

  *entries(): MapIterator<[string, Item]> {
    yield* this.#items.entries();
  }

  keys(): MapIterator<string> {
    return this.entries().map(([name]) => name);
  }

  values(): MapIterator<Item> {
    return this.entries().map(([, item]) => item);
  }

  forEach(visit: (item: Item, name: string, map: ReadonlyMap<string, Item>) => void): void {
    for (const [name, item] of this) visit(item, name, this);
  }

  [Symbol.iterator](): MapIterator<[string, Item]> {
    return this.entries();
  }

  #copy(): NameMap<Item> {
    return new NameMap(this.#items.fork(), this.#holders.fork());
  }

  #set(name: string, item: Item | undefined): void {
    const [before, after] = [this.get(name), item].map((each) => new Set(each?.roles)) as Roles;
    for (const role of before.difference(after)) this.#holders.delete(holderId(role, name));
    for (const role of after.difference(before)) this.#holders.set(holderId(role, name), name);
    if (item === undefined) this.#items.delete(name);
    else this.#items.set(name, item);
  }
}

type Roles = [Set<string>, Set<string>];

const CONVERTED = new WeakMap<object, object>();

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

function holderId(role: string, name: string): string {
  return `${role.length}:${role}${name}`;
}

function startingWith<Value extends object | string>(
  map: OrderedMap<string, Value>,
  prefix: string,
): Value[] {
  const values: Value[] = [];
  for (const [key, value] of map.entries({ from: prefix })) {
    if (!key.startsWith(prefix)) break;
    values.push(value);
  }
  return values;
}
