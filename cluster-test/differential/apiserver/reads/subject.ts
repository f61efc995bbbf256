/**
 * One server under comparison. Servers number their revisions differently, so requests and
 * outcomes name a revision by the write that made it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { textAt } from '../../../../apiserver/machinery/fields';
import { Connection, type Endpoint } from './connection';
import type { Write } from './fixtures';

const SERVED_TRIES = 600;
const SERVED_INTERVAL_MS = 50;

/**
 * A request for a collection. In a value, `$3` is the revision of write 3, `$now` the latest,
 * `$default` that of the namespace `default`, and `$start` the one just before the history.
 */
export interface Read {
  readonly path: string;
  readonly parameters: readonly (readonly [name: string, value: string])[];
}

/** A server and the revisions of the writes that it was sent. */
export class Subject {
  readonly connection: Connection;
  /** By write. A deletion does not report its revision, and repeats the one before it. */
  readonly #revisions: number[] = [];
  #marks = 0;
  #now = '';
  #default = '';
  #start = '';

  constructor(endpoint: Endpoint) {
    this.connection = new Connection(endpoint);
  }

  async write(writes: readonly Write[]): Promise<void> {
    for (const { path, method, body } of writes) {
      const written = await this.connection.json(path, method, body);
      const revision = Number(textAt(written, 'metadata', 'resourceVersion'));
      const last = this.#revisions.at(-1) ?? 0;
      this.#revisions.push(method === 'DELETE' ? last : Math.max(last, revision));
    }
  }

  /**
   * Waits until these collections are served, and their caches have passed every write. A read of
   * any revision would otherwise see whatever state the cache happens to have.
   */
  async catchUp(paths: readonly string[]): Promise<void> {
    const namespace = await this.connection.json('/api/v1/namespaces/default');
    this.#default = textAt(namespace, 'metadata', 'resourceVersion');
    const body = { metadata: { annotations: { mark: String(++this.#marks) } } };
    const marked = await this.connection.json('/api/v1/namespaces/one', 'PATCH', body);
    this.#now = textAt(marked, 'metadata', 'resourceVersion');
    await Promise.all(
      paths.map((path) => this.#whenServed(`${path}?resourceVersion=${this.#now}`)),
    );
  }

  /** Makes the revision `$start`. Call it once all caches run, and before the history. */
  async markStart(): Promise<void> {
    await this.catchUp([]);
    this.#start = this.#now;
  }

  async #whenServed(path: string): Promise<void> {
    for (let tries = 1; tries < SERVED_TRIES; tries++) {
      if ((await this.connection.send(path)).code === 200) return;
      await sleep(SERVED_INTERVAL_MS);
    }
    await this.connection.json(path);
  }

  /** The URL of a read. A `continue` value that starts with `json:` is encoded as a token. */
  urlOf({ path, parameters }: Read): string {
    const query = parameters.map(([name, template]) => {
      const text = name.endsWith('Selector') ? template : this.#expand(template);
      const isToken = name === 'continue' && text.startsWith('json:');
      const value = isToken ? Buffer.from(text.slice(5)).toString('base64url') : text;
      return `${name}=${encodeURIComponent(value)}`;
    });
    return `${path}?${query.join('&')}`;
  }

  #expand(template: string): string {
    return template
      .replace('$now', this.#now)
      .replace('$start', this.#start)
      .replace('$default', this.#default)
      .replace(/\$(\d+)/, (_, write) => String(this.#revisions[Number(write)]));
  }

  /** Names a revision. Between two writes, a server makes any number of its own. */
  nameOf(resourceVersion: string): string {
    const revision = Number(resourceVersion);
    if (!(revision > 0 && revision < 1e9)) return resourceVersion;
    const exact = this.#revisions.indexOf(revision);
    if (exact >= 0) return `$${exact}`;
    const before = this.#revisions.findLastIndex((each) => each < revision);
    return before < 0 ? 'before $0' : `after $${before}`;
  }
}
