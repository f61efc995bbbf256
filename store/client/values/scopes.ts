/** Tells which updates and transactions a call was made from, so that none waits for itself. */
import { AsyncLocalStorage } from 'node:async_hooks';

/** Follows the functions of one client through their awaits. */
export class Scopes<Scope> {
  readonly #storage = new AsyncLocalStorage<readonly Scope[]>();
  readonly #running = new Set<Scope>();

  /** The scopes around the caller whose functions have not settled. */
  get enclosing(): readonly Scope[] {
    return this.#storage.getStore()?.filter((scope) => this.#running.has(scope)) ?? [];
  }

  /** Calls `work` within `scope`, which lasts until `end`. */
  run<T>(scope: Scope, work: () => T): T {
    this.#running.add(scope);
    return this.#storage.run([...this.enclosing, scope], work);
  }

  end(scope: Scope): void {
    this.#running.delete(scope);
  }
}
