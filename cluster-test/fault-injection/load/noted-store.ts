/** A store client that records every request, and tolerates every store error. */
import { keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import {
  isStoreError,
  type KeyRange,
  type Operation,
  type Revision,
  type Txn,
} from '../../../store';
import type { KvClient } from '../../../store/wire';
import { ANY, type Change, type Found, type ReadRecord, type WriteRecord } from '../history/record';
import { nowMs, type Notebook } from './notebook';
import { foundOf, valueOf } from './stored-text';

/** The outcome of a write. */
export type Written = Pick<WriteRecord, 'outcome' | 'revision' | 'error'>;

/** The result of a read, and its revision. */
export interface ReadAnswer {
  readonly revision: number;
  readonly found: readonly Found[];
}

/** The consistency and page size of a read. */
export interface NotedRead {
  readonly freshness?: ReadRecord['freshness'];
  /** Keys per page. All pages are read at one revision. */
  readonly pageSize?: number;
}

/** A sequential client that records its requests in the history. */
export class NotedStore {
  readonly client: string;
  readonly kv: KvClient;
  readonly #notebook: Notebook;

  constructor(client: string, kv: KvClient, notebook: Notebook) {
    this.client = client;
    this.kv = kv;
    this.#notebook = notebook;
  }

  /** Applies all changes in one transaction, if all their conditions hold. */
  async write(changes: readonly Change[], leaseId = NO_ID): Promise<Written> {
    const startMs = nowMs();
    const written = await this.#try(async () => {
      const { succeeded, revision } = await this.#send(changes, leaseId);
      return { outcome: succeeded ? 'done' : 'conflict', revision, error: '' };
    });
    const { client } = this;
    this.#notebook.add({ kind: 'write', client, startMs, endMs: nowMs(), changes, ...written });
    return written;
  }

  /** Reads a key or a prefix; undefined if the request failed. */
  async read(
    range: string,
    { freshness = 'linearizable', pageSize = 0 }: NotedRead = {},
  ): Promise<ReadAnswer | undefined> {
    const startMs = nowMs();
    let answer: ReadAnswer | undefined;
    const isLocal = freshness === 'session';
    const { error } = await this.#try(async () => {
      answer = await (range === '' || range.endsWith('/')
        ? this.#pages(range, pageSize, isLocal)
        : this.#one(range, isLocal));
      return { outcome: 'done', revision: 0, error: '' };
    });
    const { revision = 0, found = [] } = answer ?? {};
    const call = { kind: 'read', client: this.client, startMs, endMs: nowMs(), error } as const;
    this.#notebook.add({ ...call, range, label: '', freshness, revision, found });
    return answer;
  }

  close(): void {
    this.kv.close();
  }

  async #send(
    changes: readonly Change[],
    leaseId: string,
  ): Promise<{ readonly succeeded: boolean; readonly revision: number }> {
    const [first] = changes;
    if (changes.length === 1 && first !== undefined && first[2] !== ANY) {
      const [key, value, expected] = first;
      return value === ''
        ? this.kv.optimisticDelete(utf8(key), expected as Revision)
        : this.kv.optimisticPut(utf8(key), valueOf(key, value), expected as Revision, { leaseId });
    }
    return this.kv.txn(txnOf(changes, leaseId));
  }

  async #one(key: string, serializable: boolean): Promise<ReadAnswer> {
    const { revision, keyValue } = await this.kv.get(utf8(key), { serializable });
    return { revision, found: keyValue === undefined ? [] : [foundOf(keyValue)] };
  }

  async #pages(range: string, limit: number, serializable: boolean): Promise<ReadAnswer> {
    const { start, end } = rangeOf(range);
    const first = await this.kv.list({ start, end }, { limit, serializable });
    const { revision } = first;
    const found = first.keyValues.map(foundOf);
    for (let page = first; page.more;) {
      const last = page.keyValues.at(-1);
      if (last === undefined) break;
      page = await this.kv.list({ start: keyAfter(last.key), end }, { limit, revision });
      found.push(...page.keyValues.map(foundOf));
    }
    return { revision, found };
  }

  /** Store errors are outcomes too; any other error is a bug and ends the run. */
  async #try(request: () => Promise<Written>): Promise<Written> {
    try {
      return await request();
    } catch (error) {
      if (!isStoreError(error)) throw error;
      const outcome = error.outcome === 'none' ? 'refused' : 'unknown';
      return { outcome, revision: 0, error: error.code };
    }
  }
}

/** Converts a history's range to the store's `KeyRange`. */
export function rangeOf(range: string): KeyRange {
  if (range === '') return { start: new Uint8Array([0]), end: undefined };
  const start = utf8(range);
  return { start, end: prefixRangeEnd(start) };
}

function txnOf(changes: readonly Change[], leaseId: string): Txn {
  const compare = changes
    .filter(([, , expected]) => expected !== ANY)
    .map(([key, , number]) => {
      const range = { key: utf8(key) };
      return { range, operator: 'equal', target: 'modRevision', number } as const;
    });
  const success = changes.map(([key, value]): Operation => {
    if (value === '') {
      return { kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false };
    }
    return {
      kind: 'put',
      key: utf8(key),
      value: valueOf(key, value),
      leaseId,
      withPrevious: false,
    };
  });
  return { compare, success, failure: [] };
}
