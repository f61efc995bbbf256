/** Makes the sightings of imagined clients. */
import t from 'tap';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { Compare, KeyValue, Operation, OperationResult, Revision } from '../../kv';
import type { WatchEvent } from '../../kv';
import { asRange } from '../../key-range';
import type { StoreOperation } from '../contract';
import type { SeenCall, SeenFailure, SeenResult, Sighting } from '../sighting';
import { StoreFindings } from './store-findings';

export const TIMEOUT: SeenFailure = { code: 'STORE_TIMEOUT', outcome: 'unknown' };
export const OVERLOADED: SeenFailure = { code: 'STORE_OVERLOADED', outcome: 'none' };
export const COMPACTED: SeenFailure = { code: 'STORE_COMPACTED', outcome: 'none' };

interface PutOptions {
  readonly leaseId?: string;
  /** Makes it conditional on this key's create revision. */
  readonly if?: string;
  readonly ifAbsent?: boolean;
  readonly writeId?: string;
  /** The client is told this, although the write has taken effect. */
  readonly failure?: SeenFailure;
  /** The member dies before it responds. */
  readonly dies?: boolean;
  readonly wasHeld?: boolean;
}

/** A key that ends with a slash is a prefix. */
function rangeOf(key: string) {
  const start = utf8(key);
  return key.endsWith('/') ? { start, end: prefixRangeEnd(start) } : { key: start };
}

/** A store in which every comparison holds, unless a method says otherwise. */
export class Scene {
  readonly clock = new ManualClock();
  readonly detectors = new StoreFindings(this.clock);
  revision = 1 as Revision;
  readonly #keys = new Map<string, KeyValue>();
  readonly #watches = new Set<number>();
  readonly #isChangeFirst: boolean;
  #lastId = 0;

  constructor(first: 'change' | 'response' = 'change') {
    this.#isChangeFirst = first === 'change';
  }

  /** Each finding's kind, client and key. */
  found(): string[] {
    return this.detectors.findings().map(({ kind, client, key }) => `${kind} ${client} ${key}`);
  }

  holders(): string[] {
    return this.detectors.locks().map(({ client, name }) => `${client} ${name}`);
  }

  see(sighting: Sighting): void {
    this.clock.advance(0.1);
    this.detectors.see(sighting);
  }

  request(client: string, operation: StoreOperation, call: SeenCall, writeId?: string): number {
    const id = ++this.#lastId;
    this.see({ kind: 'request', id, client, operation, call, ...(writeId && { writeId }) });
    return id;
  }

  put(client: string, key: string, value: string, options: PutOptions = {}): void {
    this.send(client, key, value, options)();
  }

  /** Sends a put. The result lets it take effect, or fails it. */
  send(client: string, key: string, text: string, options: PutOptions = {}) {
    const { leaseId = NO_ID, writeId, failure, dies, wasHeld = false } = options;
    const put = { key: utf8(key), value: utf8(text), leaseId };
    const compared = options.ifAbsent === true ? key : options.if;
    const compare = compared === undefined ? [] : [this.#compare(compared, options)];
    const call = keysCall({ kind: 'put', ...put, withPrevious: false }, compare);
    const id = this.request(client, 'put', call, writeId);
    return (rejection?: SeenFailure | 'lost'): void => {
      if (rejection !== undefined) {
        const lost = { revision: this.revision, succeeded: false, results: [] };
        if (rejection !== 'lost') this.see({ kind: 'response', id, failure: rejection });
        else this.see({ kind: 'response', id, result: { kind: 'keys', result: lost } });
        return;
      }
      const previous = this.#keys.get(key);
      const modRevision = ++this.revision as Revision;
      const createRevision = previous?.createRevision ?? modRevision;
      const keyValue = {
        ...put,
        createRevision,
        modRevision,
        version: (previous?.version ?? 0) + 1,
      };
      this.#keys.set(key, keyValue);
      const result = this.#result({ kind: 'put', previous: undefined });
      const outcome = dies === true ? {} : { result, wasHeld, ...(failure && { failure }) };
      this.#commit([{ kind: 'put', keyValue, previous }], { kind: 'response', id, ...outcome });
    };
  }

  /** Creates a key without a request. */
  putUnseen(key: string, leaseId: string): void {
    const at = ++this.revision as Revision;
    const revisions = { createRevision: at, modRevision: at, version: 1 };
    const keyValue = { key: utf8(key), value: utf8(''), leaseId, ...revisions };
    this.#keys.set(key, keyValue);
    this.#commit([{ kind: 'put', keyValue, previous: undefined }]);
  }

  delete(client: string, key: string): void {
    const call = keysCall({ kind: 'deleteRange', range: rangeOf(key), withPrevious: false });
    const id = this.request(client, 'delete', call);
    const events = this.#remove((name) => name === key);
    const result = this.#result({ kind: 'deleteRange', deleted: events.length, previous: [] });
    this.#commit(events, { kind: 'response', id, result });
  }

  read(
    client: string,
    key: string,
    sortBy: 'key' | 'createRevision' = 'key',
    meanwhile?: () => void,
  ): void {
    const read = { revision: 0 as Revision, limit: 0, keysOnly: false, countOnly: false };
    const call = keysCall({ kind: 'range', range: rangeOf(key), ...read, selection: { sortBy } });
    const id = this.request(client, 'list', call);
    const keyValues = [...this.#keys].flatMap(([name, it]) => (name.startsWith(key) ? [it] : []));
    const result = this.#result({ kind: 'range', keyValues, more: false, count: 0 });
    meanwhile?.();
    this.see({ kind: 'response', id, result });
  }

  /** Joins the queue of a lock, and returns the lease. */
  enqueue(client: string, name: string): string {
    const leaseId = this.grant(client);
    const key = `${name}/${leaseId.replace(/^0+/, '')}`;
    this.put(client, key, '', { leaseId, ifAbsent: true });
    this.read(client, `${name}/`, 'createRevision');
    return leaseId;
  }

  grant(client: string): string {
    const id = this.request(client, 'grant', { kind: 'grant', ttlSeconds: 5 });
    const leaseId = (0xa000 + id).toString(16).padStart(16, '0');
    this.see({ kind: 'response', id, result: { kind: 'grant', leaseId, ttlSeconds: 5 } });
    return leaseId;
  }

  expire(leaseId: string): void {
    this.#commit(this.#remove((_, it) => it.leaseId === leaseId));
  }

  revoke(client: string, leaseId: string): void {
    const id = this.request(client, 'revoke', { kind: 'revoke', leaseId });
    const events = this.#remove((_, it) => it.leaseId === leaseId);
    const result = { kind: 'revoke', revision: this.revision } as const;
    const failure = { code: 'STORE_LEASE_NOT_FOUND', outcome: 'none' } as const;
    this.#commit(events, { kind: 'response', id, ...(events.length ? { result } : { failure }) });
  }

  /** Opens a watch, which is sent each change. The result ends it. */
  watch(client: string, key: string, start = 0): (failure?: SeenFailure) => void {
    const range = asRange(rangeOf(key));
    const id = this.request(client, 'watch', {
      kind: 'watch',
      range,
      startRevision: start as Revision,
    });
    this.see({ kind: 'response', id, result: { kind: 'watch', revision: this.revision } });
    this.#watches.add(id);
    return (failure) => {
      this.#watches.delete(id);
      this.see({ kind: 'watch-end', id, ...(failure && { failure }) });
    };
  }

  /** Shows for a few seconds that a client runs. */
  live(client: string): void {
    for (let i = 0; i < 4; i++) {
      this.clock.advance(600);
      this.grant(client);
    }
  }

  #compare(key: string, { ifAbsent }: PutOptions): Compare {
    const number = ifAbsent === true ? 0 : (this.#keys.get(key)?.createRevision ?? 0);
    return { range: { key: utf8(key) }, operator: 'equal', target: 'createRevision', number };
  }

  #result(only: OperationResult): SeenResult {
    return { kind: 'keys', result: { revision: this.revision, succeeded: true, results: [only] } };
  }

  #remove(isMeant: (key: string, keyValue: KeyValue) => boolean): WatchEvent[] {
    const gone = [...this.#keys].filter(([key, keyValue]) => isMeant(key, keyValue));
    if (gone.length > 0) this.revision++;
    return gone.map(([key, previous]) => {
      this.#keys.delete(key);
      return { kind: 'delete', keyValue: { ...previous, modRevision: this.revision }, previous };
    });
  }

  #commit(events: readonly WatchEvent[], response?: Sighting): void {
    const { revision } = this;
    const change = events.length > 0 ? ({ kind: 'change', revision, events } as const) : undefined;
    for (const each of this.#isChangeFirst ? [change, response] : [response, change]) {
      if (each !== undefined) this.see(each);
    }
    for (const id of this.#watches) this.see({ kind: 'watch-sent', id, revision });
  }
}

function keysCall(operation: Operation, compare: readonly Compare[] = []): SeenCall {
  return { kind: 'keys', txn: { compare, success: [operation], failure: [] } };
}

type Cases = Record<string, (s: Scene) => void>;

/** Runs each case with a change before its response, and after it. */
export function check(expected: readonly string[], cases: Cases): void {
  for (const [name, play] of Object.entries(cases)) {
    void t.test(`${expected[0]?.split(' ')[0] ?? 'no finding'}: ${name}`, (t) => {
      for (const first of ['change', 'response'] as const) {
        const scene = new Scene(first);
        play(scene);
        t.strictSame(scene.found(), expected);
      }
      t.end();
    });
  }
}

export function repeat(count: number, step: (i: number) => void): void {
  for (let i = 0; i < count; i++) step(i);
}
