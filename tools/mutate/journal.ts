/** Results in an append-only file, so that an interrupted run continues where it stopped. */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Values by key, one line of JSON each. */
export class Journal {
  readonly #path: string;
  readonly #values: Map<string, unknown>;

  constructor(path: string) {
    this.#path = path;
    mkdirSync(dirname(path), { recursive: true });
    const lines = readFileSync(path, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
    this.#values = new Map(lines.map((line) => JSON.parse(line) as [string, unknown]));
  }

  /** The recorded value of `key`, or else the result of `compute`, which is then recorded. */
  async once<T>(key: string, compute: () => Promise<T>): Promise<T> {
    if (!this.#values.has(key)) {
      const value = await compute();
      this.#values.set(key, value);
      appendFileSync(this.#path, `${JSON.stringify([key, value])}\n`);
    }
    return this.#values.get(key) as T;
  }
}
