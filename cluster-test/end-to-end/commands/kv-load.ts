/**
 * Clients that write, read and watch a running store through its native protocol, and record a
 * history for `check/revision-order`. Half of the writes are unconditional, so that only the
 * store's deduplication keeps them from being applied twice.
 */
import { fromUtf8, keyAfter, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { RealClock, systemRandom } from '../../../base/node';
import type { Random } from '../../../base/ports/random';
import { openStoreAccess } from '../../../setup/connect/store-access';
import type { StoreOptions } from '../../../setup/settings/options';
import { isStoreError, type KeyRange, type KeyValue, type Revision } from '../../../store';
import { createKvClient, type KvClient } from '../../../store/wire';
import type {
  History,
  KeyState,
  ReadCall,
  WatchedEvent,
  WriteCall,
} from '../../fault-injection/check';

const KEYS = 20;
const PREFIX = '/load/';
const EVERYTHING: KeyRange = { start: new Uint8Array([0]), end: undefined };

/** The cluster to load, and the numbers of clients. */
export interface KvLoadOptions extends StoreOptions {
  readonly writers: number;
  readonly readers: number;
  /** Chooses keys and operations. */
  readonly random: Random;
  /** Appended to every value to make it larger. */
  readonly padding?: string;
  /** How the history records a value, by default as text. It must not change the load's own. */
  readonly describe?: (value: Uint8Array) => string;
}

/** Load on a store, from construction until {@link KvLoad.stop}. */
export class KvLoad {
  readonly writes: WriteCall[] = [];
  readonly reads: ReadCall[] = [];
  readonly events: WatchedEvent[] = [];
  /** Errors that no client should ever get. */
  readonly problems: string[] = [];
  readonly #options: KvLoadOptions;
  readonly #clients: KvClient[] = [];
  readonly #lanes: Promise<void>[] = [];
  readonly #watchEnd = new AbortController();
  readonly #watching: Promise<void>;
  #isRunning = true;

  constructor(options: KvLoadOptions) {
    this.#options = options;
    for (let i = 0; i < options.writers; i++) this.#lanes.push(this.#write(`w${i}`, this.client()));
    for (let i = 0; i < options.readers; i++) this.#lanes.push(this.#read(i, this.client()));
    this.#watching = this.#watch(this.client());
  }

  /** Creates another store client, which is closed with the load. It may be tied to one member. */
  client(only?: string): KvClient {
    const { network, endpoints: all } = openStoreAccess(this.#options);
    const endpoints = only === undefined ? all : [only];
    const followsMembers = only === undefined;
    const { random } = systemRandom();
    const clock = new RealClock();
    const client = createKvClient({ network, endpoints, random, clock, followsMembers });
    this.#clients.push(client);
    return client;
  }

  /** The number of writes acknowledged so far. */
  get acknowledged(): number {
    return this.writes.filter(({ outcome }) => outcome.kind === 'done').length;
  }

  /** Stops the load, waits for the watch to catch up, and resolves with the history. */
  async stop(): Promise<History> {
    this.#isRunning = false;
    await Promise.all(this.#lanes);
    const last = await this.#awaitWatch();
    this.#watchEnd.abort();
    await this.#watching;
    // API servers keep writing (their leases, for example), so cut the history at one revision.
    const events = this.events.filter(({ revision }) => revision <= last);
    const { writes, reads } = this;
    return { writes, reads, events, finalStates: [await this.#everything(this.client(), last)] };
  }

  /** The history until now, with the state that each of these members has. The load goes on. */
  async historySoFar(endpoints: readonly string[]): Promise<History> {
    const writes = [...this.writes];
    const reads = [...this.reads];
    const last = await this.#awaitWatch();
    const events = this.events.filter(({ revision }) => revision <= last);
    const finalStates: Map<string, KeyState>[] = [];
    for (const endpoint of endpoints) {
      finalStates.push(await this.#everything(this.client(endpoint), last));
    }
    return { writes, reads, events, finalStates };
  }

  close(): void {
    this.#isRunning = false;
    this.#watchEnd.abort();
    for (const client of this.#clients) client.close();
  }

  /** Resolves with the current revision once the watch has reached it, or has had its time. */
  async #awaitWatch(): Promise<Revision> {
    const last = await this.client().currentRevision();
    const deadline = Date.now() + 30_000;
    while ((this.events.at(-1)?.revision ?? 1) < last && Date.now() < deadline) {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    return last;
  }

  async #write(name: string, client: KvClient): Promise<void> {
    const random = this.#options.random.fork(name);
    const known = new Map<string, number>();
    for (let i = 0; this.#isRunning; i++) {
      const key = `${PREFIX}${random.below(KEYS)}`;
      const dice = random.unit();
      const isPut = dice < 0.9;
      const expected = dice < 0.5 ? undefined : (known.get(key) ?? 0);
      if (!isPut && expected === 0) continue;
      const value = isPut ? `${name}-${i}${this.#options.padding ?? ''}` : '';
      const startMs = performance.now();
      const outcome = await this.#attempt(client, key, isPut ? value : undefined, expected);
      const isUnknown = outcome.kind === 'unknown';
      const endMs = isUnknown ? Infinity : performance.now();
      const kind = isPut ? 'put' : 'delete';
      this.writes.push({ kind, key, value, expected, startMs, endMs, outcome });
      if (outcome.kind === 'done') known.set(key, isPut ? outcome.revision : 0);
      else if (outcome.kind === 'conflict') known.set(key, outcome.found);
      else await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  async #attempt(
    client: KvClient,
    key: string,
    value: string | undefined,
    expected: number | undefined,
  ): Promise<WriteCall['outcome']> {
    try {
      if (expected === undefined) {
        const { revision } = await client.txn({
          compare: [],
          success: [
            {
              kind: 'put',
              key: utf8(key),
              value: utf8(value ?? ''),
              leaseId: NO_ID,
              withPrevious: false,
            },
          ],
          failure: [],
        });
        return { kind: 'done', revision };
      }
      const result = await (value === undefined
        ? client.optimisticDelete(utf8(key), expected as Revision)
        : client.optimisticPut(utf8(key), utf8(value), expected as Revision));
      if (result.succeeded) return { kind: 'done', revision: result.revision };
      const found = result.keyValue?.modRevision ?? 0;
      return { kind: 'conflict', revision: result.revision, found };
    } catch (error) {
      return { kind: this.#outcomeOf(error) };
    }
  }

  async #read(lane: number, client: KvClient): Promise<void> {
    for (let i = lane; this.#isRunning; i++) {
      const key = `${PREFIX}${i % KEYS}`;
      const startMs = performance.now();
      try {
        const { revision, keyValue } = await client.get(utf8(key));
        const found = keyValue === undefined ? undefined : this.#stateOf(keyValue);
        this.reads.push({ key, startMs, endMs: performance.now(), revision, found });
      } catch (error) {
        this.#outcomeOf(error);
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }

  async #watch(client: KvClient): Promise<void> {
    const options = { startRevision: 2 as Revision, signal: this.#watchEnd.signal };
    try {
      for await (const batch of client.watch(EVERYTHING, options)) {
        if (batch.kind !== 'events') continue;
        for (const { kind, keyValue, previous } of batch.events) {
          this.events.push({
            kind,
            key: fromUtf8(keyValue.key),
            revision: keyValue.modRevision,
            state: kind === 'put' ? this.#stateOf(keyValue) : undefined,
            previous: previous === undefined ? undefined : this.#stateOf(previous),
          });
        }
      }
    } catch (error) {
      this.problems.push(`the watch ended: ${String(error)}`);
    }
  }

  async #everything(client: KvClient, revision: Revision): Promise<Map<string, KeyState>> {
    const all = new Map<string, KeyState>();
    let { start } = EVERYTHING;
    for (;;) {
      const page = await client.list({ start, end: undefined }, { revision });
      for (const keyValue of page.keyValues)
        all.set(fromUtf8(keyValue.key), this.#stateOf(keyValue));
      const last = page.keyValues.at(-1);
      if (!page.more || last === undefined) return all;
      start = keyAfter(last.key);
    }
  }

  #outcomeOf(error: unknown): 'refused' | 'unknown' {
    if (!isStoreError(error)) this.problems.push(`a client failed: ${String(error)}`);
    else if (!error.retriable) this.problems.push(`a client was told: ${error.message}`);
    return isStoreError(error) && error.outcome === 'none' ? 'refused' : 'unknown';
  }

  #stateOf(keyValue: KeyValue): KeyState {
    const { describe = fromUtf8 } = this.#options;
    const { value, createRevision, modRevision, version } = keyValue;
    return { value: describe(value), createRevision, modRevision, version };
  }
}
