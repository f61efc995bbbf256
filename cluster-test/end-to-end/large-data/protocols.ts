/**
 * The calls of the user `app`, behind one interface for both protocols. Only a backup is root's.
 */
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store';
import { KV, Lease, Maintenance, Watch, type Of } from '../../../store/etcd/proto';
import { run } from '../../launch/kubectl';
import { APP, logIn, TODAY, type Member } from './user-cluster';

type Keys = readonly Uint8Array[];

/** Ranges cover all the user's keys. */
export interface Calls {
  /** Resolves with the TTL. */
  renew(leaseId: string): Promise<number>;
  keysOf(leaseId: string): Promise<Keys>;
  leases(): Promise<readonly string[]>;
  put(key: string, leaseId: string): Promise<unknown>;
  revoke(leaseId: string): Promise<unknown>;
  range(): Promise<Keys>;
  /** Resolves with the number of keys. */
  deleteRange(): Promise<number>;
  /** The keys of the first revision that changes any, from `startRevision` on. */
  watch(startRevision: number): Promise<Keys>;
  backup(file: string): Promise<void>;
}

const RANGE = { prefix: 'app/' };

function native({ app, address }: Member): Promise<Calls> {
  return Promise.resolve({
    renew: async (id) => (await app.keepAliveLease(id)).ttlSeconds,
    keysOf: async (id) => (await app.leaseTimeToLive(id, { withKeys: true })).keys,
    leases: async () => (await app.leaseList()).leaseIds,
    put: (key, leaseId) => app.put(key, '', { leaseId }),
    revoke: (id) => app.revokeLease(id),
    range: async () => {
      const keys = [];
      for await (const { key } of app.iterate(RANGE)) keys.push(key);
      return keys;
    },
    deleteRange: async () => (await app.delete(RANGE)).deleted,
    watch: async (from) => {
      for await (const batch of app.watch(RANGE, { startRevision: from as Revision })) {
        if (batch.kind === 'events') return batch.events.map(({ keyValue }) => keyValue.key);
      }
      return [];
    },
    backup: async (file) => {
      const flags = [`--endpoints=${address}`, '--insecure-plaintext', '--user=root:root'];
      const saved = await run(process.execPath, [TODAY, 'snapshot', 'save', file, ...flags], {
        ms: 300_000,
      });
      equal(saved.exitCode, 0, saved.stderr);
    },
  });
}

async function grpc(member: Member): Promise<Calls> {
  const { etcd } = member;
  const user = await logIn(member, 'app');
  return {
    renew: async (leaseId) => {
      const [response] = (await once(
        etcd.open(Lease.keepAlive, user).end({ leaseId }),
        'data',
      )) as [{ ttl: number }];
      return response.ttl;
    },
    keysOf: async (leaseId) =>
      (await etcd.ask(Lease.timeToLive, { leaseId, keys: true }, user)).keys,
    leases: async () => (await etcd.ask(Lease.leases, {}, user)).leases.map((each) => each.leaseId),
    put: (key, leaseId) => etcd.ask(KV.put, { key: utf8(key), leaseId }, user),
    revoke: (leaseId) => etcd.ask(Lease.revoke, { leaseId }, user),
    range: async () => (await etcd.ask(KV.range, APP, user)).kvs.map(({ key }) => key),
    deleteRange: async () => (await etcd.ask(KV.deleteRange, APP, user)).deleted,
    watch: async (from) => {
      const stream = etcd.open(Watch.watch, user).on('error', () => undefined);
      stream.write({ createRequest: { ...APP, startRevision: from as Revision } });
      for await (const response of stream as AsyncIterable<Of<typeof Watch.watch.response>>) {
        if (response.events.length === 0 && !response.canceled) continue;
        stream.cancel();
        return response.events.flatMap(({ kv }) => (kv ? [kv.key] : []));
      }
      return [];
    },
    backup: async (file) => {
      const stream = etcd.open(Maintenance.snapshot, await logIn(member, 'root')).end({});
      for await (const { blob } of stream as AsyncIterable<{ blob: Uint8Array }>)
        appendFileSync(file, blob);
    },
  };
}

/** Each logs in at a member. */
export const PROTOCOLS: Readonly<Record<string, (member: Member) => Promise<Calls>>> = {
  native,
  grpc,
};
