/** One watch of a resource across all namespaces, whose events are kept by object name. */
import { textAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { Condition } from '../../../../base/async/condition';
import { RealClock } from '../../../../base/node';
import type { Connection } from '../reads/connection';

const TIMEOUT = { clock: new RealClock(), ms: 20_000 };

/** The events of the objects that are followed. */
export class EventLog {
  readonly #connection: Connection;
  readonly #path: string;
  readonly #changed = new Condition();
  readonly #eventsByName = new Map<string, JsonObject[]>();
  #resourceVersion = '';
  #isClosed = false;

  constructor(connection: Connection, path: string) {
    this.#connection = connection;
    this.#path = path;
  }

  /** Resolves when every later write will be seen. */
  async start(): Promise<this> {
    const list = await this.#connection.json(`${this.#path}?limit=1`);
    this.#resourceVersion = textAt(list, 'metadata', 'resourceVersion');
    await this.#watch();
    return this;
  }

  follow(name: string): void {
    this.#eventsByName.set(name, []);
  }

  forget(name: string): void {
    this.#eventsByName.delete(name);
  }

  /** Takes the events up to the first that `isLast` accepts, or all if none comes in time. */
  async take(name: string, isLast: (event: JsonObject) => boolean): Promise<readonly JsonObject[]> {
    const events = this.#eventsByName.get(name) ?? [];
    await this.#changed.until(() => events.some(isLast), undefined, TIMEOUT);
    return events.splice(0, events.findIndex(isLast) + 1 || events.length);
  }

  close(): void {
    this.#isClosed = true;
  }

  /** kube-apiserver ends a watch whose client is slow, so it is resumed. */
  async #watch(): Promise<void> {
    const query = `watch=1&allowWatchBookmarks=true&resourceVersion=${this.#resourceVersion}`;
    const stream = await this.#connection.open(`${this.#path}?${query}`);
    stream.onText = (): void => {
      const lines = stream.text.split('\n');
      stream.text = lines.pop() ?? '';
      for (const line of lines) this.#add(JSON.parse(line) as JsonObject);
      this.#changed.notify();
    };
    void stream.ended.then(() => (this.#isClosed ? undefined : this.#watch()));
  }

  #add(event: JsonObject): void {
    if (event['type'] === 'ERROR') throw new Error(`${this.#path}: ${JSON.stringify(event)}`);
    this.#resourceVersion = textAt(event, 'object', 'metadata', 'resourceVersion');
    this.#eventsByName.get(textAt(event, 'object', 'metadata', 'name'))?.push(event);
  }
}
