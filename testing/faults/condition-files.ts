/** The harness's side of the hooks: keeps each process's file at the sum of its faults. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  combined,
  CONDITIONS_VARIABLE,
  FRESH_MS,
  writeConditions,
  type Conditions,
} from './conditions';
import { Layers, type Lift } from './layers';

/** The conditions of all processes of a cluster. */
export class ConditionFiles {
  readonly #directory: string;
  readonly #layers = new Layers<Partial<Conditions>>((name) => this.#write(name));
  #writtenMs = -Infinity;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Call it before each start of a process. Returns the environment for it. */
  prepare(name: string): Readonly<Record<string, string>> {
    this.#write(name);
    return { [CONDITIONS_VARIABLE]: this.#fileOf(name) };
  }

  /** Injects faults inside these processes. They outlast a restart. */
  impose(names: readonly string[], change: Partial<Conditions>): Lift {
    return this.#layers.add(names, change);
  }

  /** Resolves when no process can act on earlier conditions any more. */
  async inForce(): Promise<void> {
    const staleUntilMs = this.#writtenMs + FRESH_MS;
    while (performance.now() <= staleUntilMs) await pause(staleUntilMs - performance.now());
  }

  #write(name: string): void {
    writeConditions(this.#fileOf(name), combined(this.#layers.of(name)));
    this.#writtenMs = performance.now();
  }

  #fileOf(name: string): string {
    return join(this.#directory, `${name}.json`);
  }
}
