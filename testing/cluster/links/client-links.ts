/** The open links of a cluster's clients, by name. */
import { assert } from '../../../base/assert';
import { CommandError } from '../../../base/failure';
import { ClientLink, type LinkChange, type LinkInfo, type LinkTarget } from './client-link';
import type { LinkOptions } from './link';

/** Lives in the cluster's thread. */
export class ClientLinks {
  readonly #links = new Map<string, ClientLink>();
  readonly #opening = new Set<Promise<unknown>>();
  #lastNumber = 0;

  async open(target: LinkTarget, options: LinkOptions): Promise<LinkInfo> {
    const { name = this.#freeName(), tls = true } = options;
    if (this.#links.has(name)) {
      throw new CommandError(`A link named "${name}" is open. Close it, or choose another name.`);
    }
    const link = new ClientLink(name, target);
    this.#links.set(name, link);
    const opening = link.open(tls);
    this.#opening.add(opening);
    try {
      return await opening;
    } catch (error) {
      this.close(name);
      throw error;
    } finally {
      this.#opening.delete(opening);
    }
  }

  change(name: string, change: LinkChange): void {
    const link = this.#links.get(name);
    assert(link !== undefined, 'only an open link is changed');
    link.change(change);
  }

  close(name: string): void {
    this.#links.get(name)?.close();
    this.#links.delete(name);
  }

  healAll(): void {
    for (const link of this.#links.values()) link.change({ kind: 'heal' });
  }

  async closeAll(): Promise<void> {
    await Promise.allSettled(this.#opening);
    for (const name of this.#links.keys()) this.close(name);
  }

  #freeName(): string {
    for (;;) {
      const name = `client-${++this.#lastNumber}`;
      if (!this.#links.has(name)) return name;
    }
  }
}
