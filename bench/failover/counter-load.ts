/**
 * Writers that each count in a ConfigMap, by updates with a resourceVersion, and one watch of all
 * of them. A lost or doubled write shows as a count that the watch skips or repeats.
 */
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { performance } from 'node:perf_hooks';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import type { Subject } from './subject';

const PATH = '/api/v1/namespaces/default/configmaps';
const WRITERS = 8;
/** Keeps the machine from saturating, so that a stall is the failover's alone. */
const PAUSE_MS = 25;

interface Counter {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly data: { readonly count: string };
}

/** The load on one subject. */
export class CounterLoad {
  failedRequests = 0;
  closedWatches = 0;
  /** Counts that the watch saw out of sequence, and acknowledged ones that it never saw. */
  wrongCounts = 0;
  /** The longest time between two successful writes of one writer. The caller resets it. */
  longestStallMs = 0;
  /** Successful writes, by writer. */
  readonly writes = new Array<number>(WRITERS).fill(0);
  readonly #subject: Subject;
  readonly #session: ClientHttp2Session;
  readonly #watched = new Map<string, number>();
  #writers: Promise<Counter[]> | undefined;
  #isStopped = false;

  constructor(subject: Subject) {
    this.#subject = subject;
    this.#session = connect(subject.url, subject.tls);
  }

  async start(): Promise<void> {
    const counters: Counter[] = [];
    for (let i = 0; i < WRITERS; i++) {
      const counter = { metadata: { name: `counter-${i}` }, data: { count: '0' } };
      const created = await this.#send('POST', PATH, counter);
      if (created === undefined) throw new Error('Cannot create a ConfigMap');
      counters.push(created);
    }
    void this.#watch(counters.at(-1)?.metadata.resourceVersion ?? '');
    this.#writers = Promise.all(counters.map((counter, i) => this.#write(counter, i)));
  }

  /** Ends the writers, and compares their counts with the watch's. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const counters = (await this.#writers) ?? [];
    const unseen = (): number =>
      counters.filter(
        ({ metadata, data }) => (this.#watched.get(metadata.name) ?? 0) < Number(data.count),
      ).length;
    for (let i = 0; i < 100 && unseen() > 0; i++) await setTimeout(50);
    this.wrongCounts += unseen();
    this.#session.destroy();
  }

  async #write(first: Counter, writer: number): Promise<Counter> {
    const path = `${PATH}/${first.metadata.name}`;
    let counter = first;
    let lastMs = performance.now();
    while (!this.#isStopped) {
      const data = { count: String(Number(counter.data.count) + 1) };
      const written = await this.#send('PUT', path, { ...counter, data });
      if (written !== undefined) {
        this.longestStallMs = Math.max(this.longestStallMs, performance.now() - lastMs - PAUSE_MS);
        lastMs = performance.now();
        this.writes[writer] = (this.writes[writer] ?? 0) + 1;
      }
      counter = written ?? (await this.#send('GET', path)) ?? counter;
      await setTimeout(PAUSE_MS);
    }
    return counter;
  }

  async #watch(firstVersion: string): Promise<void> {
    let version = firstVersion;
    while (!this.#session.destroyed) {
      const stream = this.#request('GET', `${PATH}?watch=1&resourceVersion=${version}`);
      const lines = createInterface({ input: stream });
      lines.on('error', () => undefined);
      lines.on('line', (line) => {
        const { type, object } = JSON.parse(line) as { type?: string; object: Counter };
        // After a 410 the watch starts again from the current objects, which arrive as ADDED.
        if (type === 'ERROR') version = '';
        const isChange = type === 'MODIFIED';
        if (!(isChange || type === 'ADDED') || !object.metadata.name.startsWith('counter-')) return;
        const { name, resourceVersion = version } = object.metadata;
        const count = Number(object.data.count);
        if (isChange && count !== (this.#watched.get(name) ?? 0) + 1) this.wrongCounts += 1;
        this.#watched.set(name, count);
        version = resourceVersion;
      });
      await new Promise((resolve) => stream.once('close', resolve));
      if (this.#isStopped) return;
      this.closedWatches += 1;
      await setTimeout(100);
    }
  }

  /** Resolves with the object, or with undefined if the request failed. */
  async #send(method: string, path: string, body?: Counter): Promise<Counter | undefined> {
    const stream = this.#request(method, path, body);
    const [headers] = (await once(stream, 'response')) as [{ ':status': number }];
    const response = await text(stream);
    if (headers[':status'] < 300) return JSON.parse(response) as Counter;
    this.failedRequests += 1;
    return undefined;
  }

  #request(method: string, path: string, body?: Counter): ClientHttp2Stream {
    const headers = { ':method': method, ':path': path, 'content-type': 'application/json' };
    const stream = this.#session.request({ ...headers, ...this.#subject.headers });
    return stream.end(body && JSON.stringify(body));
  }
}
