/** Reads and writes a member through etcd's API, which every release serves alike. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Etcd3,
  type IAlarmMember,
  type IKeyValue,
  type IOptions,
  type IWatchResponse,
} from 'etcd3';
import { readListing, type Change, type Listing, type Reader } from '../listing';
import type { StoredLease, Version } from '../listing';
import type { Writer } from '../writes';

/** A member's client URL, and the certificates that it needs. */
export type Access = Pick<IOptions, 'credentials'> & { readonly hosts: string };

/** An alarm, as etcd's API names it. */
export type EtcdAlarm = Pick<IAlarmMember, 'alarm' | 'memberID'>;

/** The logins that {@link EtcdClient.enableAuthentication} creates. */
export const ROOT = { username: 'root', password: 'secret' } as const;
export const EVE = { username: 'eve', password: 'apple' } as const;

const ALL_KEYS = { key: Buffer.of(0), range_end: Buffer.of(0) };

/** The TTL of Events. A shorter lease could expire while the store is listed. */
const LASTING_TTL_SECONDS = 3600;

/** A connection to one member. */
export class EtcdClient implements Reader, Writer {
  readonly #etcd: Etcd3;

  constructor(access: Access, auth?: IOptions['auth']) {
    const grpcOptions = { 'grpc.max_receive_message_length': -1, 'grpc.enable_http_proxy': 0 };
    this.#etcd = new Etcd3({ ...access, ...(auth && { auth }), grpcOptions });
  }

  async put(key: string | Buffer, value: string | Buffer, leaseId = '0'): Promise<number> {
    const request = { key: Buffer.from(key), value: Buffer.from(value), lease: decimal(leaseId) };
    return Number((await this.#etcd.kv.put(request)).header.revision);
  }

  async putAll(keys: readonly string[], value: string): Promise<void> {
    const success = keys.map((key) => ({
      request_put: { key: Buffer.from(key), value: Buffer.from(value) },
    }));
    await this.#etcd.kv.txn({ success });
  }

  async deletePrefix(prefix: string): Promise<void> {
    await this.#etcd.delete().prefix(prefix);
  }

  async grant(ttlSeconds: number): Promise<string> {
    return hex((await this.#etcd.leaseClient.leaseGrant({ TTL: ttlSeconds })).ID);
  }

  async revoke(leaseId: string): Promise<void> {
    await this.#etcd.leaseClient.leaseRevoke({ ID: decimal(leaseId) });
  }

  /** Revokes the leases that an API server has left, and that would soon expire. */
  async revokeShortLeases(): Promise<void> {
    for (const { leaseId, ttlSeconds } of await this.leases()) {
      if (ttlSeconds < LASTING_TTL_SECONDS) await this.revoke(leaseId);
    }
  }

  async setAlarm(alarm: EtcdAlarm, isRaised: boolean): Promise<void> {
    await this.#etcd.maintenance.alarm({ ...alarm, action: isRaised ? 'Activate' : 'Deactivate' });
  }

  async alarms(): Promise<readonly EtcdAlarm[]> {
    return (await this.#etcd.maintenance.alarm({ action: 'Get' })).alarms;
  }

  async compact(revision: number): Promise<void> {
    await this.#etcd.kv.compact({ revision });
  }

  /** Creates an administrator and a restricted user. This connection then has no access. */
  async enableAuthentication(): Promise<void> {
    const root = await this.#etcd.user(ROOT.username).create(ROOT.password);
    await root.addRole(await this.#etcd.role('root').create());
    const role = await this.#etcd.role('group').create();
    await role.grant({ permission: 'Readwrite', range: this.#etcd.range({ prefix: '/group/' }) });
    await role.grant({ permission: 'Read', key: '/changed' });
    const eve = await this.#etcd.user(EVE.username).create(EVE.password);
    await eve.addRole(role);
    await this.#etcd.auth.authEnable();
  }

  async revision(): Promise<number> {
    return Number((await this.#etcd.kv.range({ key: Buffer.of(0) })).header.revision);
  }

  async list(revision: number): Promise<readonly Version[] | undefined> {
    try {
      return (await this.#etcd.kv.range({ ...ALL_KEYS, revision })).kvs.map(versionOf);
    } catch (error) {
      if (String(error).includes('has been compacted')) return undefined;
      throw error;
    }
  }

  async changes(first: number, last: number): Promise<readonly Change[]> {
    const stream = await this.#etcd.watchClient.watch();
    const changes: Change[] = [];
    await new Promise<void>((resolve, reject) => {
      stream.on('error', reject);
      stream.on('data', ({ events, canceled, cancel_reason }: IWatchResponse) => {
        if (canceled) reject(new Error(`The watch ended: ${cancel_reason}`));
        for (const { type, kv } of events) {
          changes.push({ kind: type === 'Put' ? 'put' : 'delete', keyValue: versionOf(kv) });
        }
        if (changes.at(-1)?.keyValue.modRevision === last) resolve();
      });
      stream.write({ create_request: { ...ALL_KEYS, start_revision: first } });
    }).finally(() => stream.cancel());
    return changes;
  }

  async leases(): Promise<readonly StoredLease[]> {
    const { leaseClient } = this.#etcd;
    const leases: StoredLease[] = [];
    for (const { ID } of (await leaseClient.leaseLeases()).leases) {
      const { grantedTTL, keys } = await leaseClient.leaseTimeToLive({ ID, keys: true });
      leases.push({ leaseId: hex(ID), ttlSeconds: Number(grantedTTL), keys });
    }
    return leases;
  }

  async users(): Promise<readonly string[]> {
    const { auth } = this.#etcd;
    const lines: string[] = [];
    for (const name of (await auth.userList()).users) {
      lines.push(`user ${name}: ${(await auth.userGet({ name })).roles.join(' ')}`);
    }
    for (const role of (await auth.roleList()).roles) {
      for (const { permType, key, range_end } of (await auth.roleGet({ role })).perm) {
        lines.push(`role ${role}: ${permType} ${String(key)} ${String(range_end)}`);
      }
    }
    return lines;
  }

  close(): void {
    this.#etcd.close();
  }
}

/** Reaches the member at `address` with the store's client certificate of a data directory. */
export function accessWith(dataDir: string, address: string): Access {
  const read = (name: string): Buffer => readFileSync(join(dataDir, 'pki', name));
  const credentials = {
    rootCertificate: read('store-ca.crt'),
    certChain: read('store-client.crt'),
    privateKey: read('store-client.key'),
  };
  // gRPC sends the host as the server's name, which Node.js refuses for an IP address.
  return { hosts: `https://${address.replace('127.0.0.1', 'localhost')}`, credentials };
}

/** Runs `use` on a new connection. */
export async function withClient<T>(
  access: Access,
  auth: IOptions['auth'],
  use: (client: EtcdClient) => Promise<T>,
): Promise<T> {
  const client = new EtcdClient(access, auth);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

/**
 * Lists each member as root, with what the restricted user may do there. The login fails if a
 * password is lost or authentication is off. Then each member takes a write.
 */
export async function listMembers(members: readonly Access[]): Promise<readonly Listing[]> {
  const listings: Listing[] = [];
  for (const access of members) {
    const listing = await withClient(access, ROOT, readListing);
    const denial = await withClient(access, EVE, (eve) => eve.put('/changed', '').catch(String));
    const mayWrite = !String(denial).includes('permission denied');
    listings.push({ ...listing, users: [...listing.users, `eve may write /changed: ${mayWrite}`] });
  }
  for (const access of members) await withClient(access, EVE, (eve) => eve.put('/group/new', ''));
  return listings;
}

function versionOf(stored: IKeyValue): Version {
  return {
    key: stored.key,
    value: stored.value,
    createRevision: Number(stored.create_revision),
    modRevision: Number(stored.mod_revision),
    version: Number(stored.version),
    leaseId: hex(stored.lease),
  };
}

function hex(id: string): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16).padStart(16, '0');
}

function decimal(leaseId: string): string {
  return String(BigInt.asIntN(64, BigInt(`0x${leaseId}`)));
}
