/** The addresses that a client may dial: the configured ones, and the members it has learnt of. */
import type { Random } from '../../../base/ports/random';
import type { ClientConnection } from './client-connection';

/** Hands out the endpoints in turn. */
export class EndpointList {
  readonly #configured: readonly string[];
  #all: readonly string[];
  /** The latest list of members, and the connection that it came from. */
  #listed: { readonly addresses: readonly string[]; readonly by: ClientConnection } | undefined;
  /** The endpoints that the search has dialled since a replica last knew a leader. */
  readonly #searched = new Set<string>();
  #next: number;

  constructor(configured: readonly string[], random: Random) {
    this.#configured = configured;
    this.#all = configured;
    // A random first endpoint spreads clients over the replicas.
    this.#next = random.below(Math.max(1, configured.length));
  }

  get all(): readonly string[] {
    return this.#all;
  }

  /** Undefined if there are no endpoints. */
  takeNext(): string | undefined {
    return this.#all[this.#next++ % this.#all.length];
  }

  /** Makes an endpoint other than `current` the next one, for the search for a leader. */
  prepareSearch(current: string | undefined): void {
    const isSearched = (address: string): boolean =>
      address === current || this.#searched.has(address);
    // No member has helped, so the list of members may be out of date.
    if (this.#all.every(isSearched)) this.addConfigured();
    if (this.#all[this.#next % this.#all.length] === current) this.#next += 1;
    this.#searched.add(this.#all[this.#next % this.#all.length] as string);
  }

  addMembers(addresses: readonly string[], by: ClientConnection): void {
    this.#listed = { addresses, by };
    this.#add(addresses);
  }

  forgetMembers(): void {
    this.#listed = undefined;
    this.#all = this.#configured;
  }

  addConfigured(): void {
    this.#add(this.#configured);
  }

  /** Keeps only the members, if this connection has listed them. Its replica knows a leader. */
  trustMembersOf(connection: ClientConnection): void {
    this.#searched.clear();
    if (this.#listed?.by === connection) this.#all = this.#listed.addresses;
  }

  #add(addresses: readonly string[]): void {
    this.#all = [...new Set([...this.#all, ...addresses])];
  }
}
