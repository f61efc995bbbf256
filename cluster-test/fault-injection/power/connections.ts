/** Four requests, implemented for each interface that a power-cut trial tests. */
import type { ChildProcess } from 'node:child_process';
import type { StoreClient } from '../../../store/client';
import { keysOf, type Batch, type Stored } from './ledger';

/** Requests to one machine. Every prefix ends with a slash. */
export interface Requests {
  /** Resolves with the revision. */
  put(batch: Batch): Promise<number>;
  delete(prefix: string): Promise<unknown>;
  /** Compacts the history up to a revision. */
  compact(revision: number): Promise<unknown>;
  /** A linearizable read at one revision. */
  list(prefix: string): Promise<readonly Stored[]>;
}

/** Lasts for one run of the machine's command. Requests reject once both have ended. */
export interface Connection extends Requests {
  close?(): void;
}

/** A request to `worker.ts`. */
export interface WorkerRequest {
  readonly id: number;
  readonly method: keyof Requests;
  readonly argument: unknown;
}

/** Over the native protocol, or to the store of `openStore`. */
export function storeConnection(store: StoreClient): Connection {
  return {
    put: async (batch) => {
      const success = keysOf(batch).map(
        (key) => ({ kind: 'put', key, value: batch.value }) as const,
      );
      return (await store.txn({ success })).revision;
    },
    delete: (prefix) => store.delete({ prefix }),
    compact: (revision) => store.compact(revision),
    list: async (prefix) => {
      const found: Stored[] = [];
      for await (const { key, value, modRevision } of store.iterate({ prefix })) {
        found.push({ key: key.toString(), value: value.toString(), revision: modRevision });
      }
      return found;
    },
    close: () => store.close(),
  };
}

interface GatewayResponse {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly Record<'key' | 'value' | 'mod_revision', string>[];
}

/** Over the JSON gateway of the etcd API. */
export function etcdConnection(url: string): Connection {
  const call = async (method: string, body: object): Promise<GatewayResponse> => {
    const response = await fetch(`${url}/v3/kv/${method}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as GatewayResponse;
  };
  const range = (prefix: string): object => ({
    key: btoa(prefix),
    range_end: btoa(prefix.replace(/\/$/, '0')),
  });
  return {
    put: async (batch) => {
      const value = btoa(batch.value);
      const success = keysOf(batch).map((key) => ({ request_put: { key: btoa(key), value } }));
      return Number((await call('txn', { success })).header.revision);
    },
    delete: (prefix) => call('deleterange', range(prefix)),
    compact: (revision) => call('compaction', { revision }),
    list: async (prefix) => {
      const { kvs = [] } = await call('range', range(prefix));
      return kvs.map((kv) => ({
        key: atob(kv.key),
        value: atob(kv.value),
        revision: Number(kv.mod_revision),
      }));
    },
  };
}

/** Over the IPC channel of `worker.ts`. */
export function workerConnection(child: ChildProcess): Connection {
  const waiting = new Map<number, (reply: { value?: unknown; error?: string }) => void>();
  let lastId = 0;
  child.on('message', (reply: { id: number; value?: unknown }) => waiting.get(reply.id)?.(reply));
  child.on('close', () => {
    for (const settle of waiting.values()) settle({ error: 'the process has ended' });
  });
  const call = <T>(method: keyof Requests, argument: unknown): Promise<T> =>
    new Promise((resolve, reject) => {
      const id = ++lastId;
      waiting.set(id, ({ value, error }) => {
        waiting.delete(id);
        if (error === undefined) resolve(value as T);
        else reject(new Error(error));
      });
      child.send({ id, method, argument } satisfies WorkerRequest, (error) => {
        if (error !== null) reject(error);
      });
    });
  return {
    put: (batch) => call('put', batch),
    delete: (prefix) => call('delete', prefix),
    compact: (revision) => call('compact', revision),
    list: (prefix) => call('list', prefix),
  };
}
