/** The scenes of what only etcd's API offers. */
import { Auth, Maintenance } from '../../../../store/etcd/proto';
import { groupKey } from '../../../harness/keys';
import { constant, expectCount, linear, type Scene } from '../scene';
import type { Etcd } from '../subjects/etcd';
import { addKey } from './store';

function addUser({ client }: Etcd, name: string): Promise<unknown> {
  return client.ask(Auth.userAdd, { name, options: { noPassword: true } });
}

function grant({ client }: Etcd, key: Uint8Array): Promise<unknown> {
  return client.ask(Auth.roleGrantPermission, { name: 'role', perm: { key } });
}

/** Users, roles and maintenance. */
export const ETCD_SCENES: readonly Scene<Etcd>[] = [
  {
    things: 'users',
    size: 1_000,
    add: (etcd, index) => addUser(etcd, `user${index}`),
    jobs: {
      'add and delete one': constant(async (etcd) => {
        await addUser(etcd, 'extra');
        await etcd.client.ask(Auth.userDelete, { name: 'extra' });
      }),
      list: linear(async ({ client }, size) => {
        expectCount((await client.ask(Auth.userList, {})).users.length, size);
      }),
      restart: linear((etcd) => etcd.restart()),
    },
  },
  {
    things: 'roles',
    size: 700,
    add: ({ client }, index) => client.ask(Auth.roleAdd, { name: `role${index}` }),
    jobs: {
      'add and delete one': constant(async ({ client }) => {
        await client.ask(Auth.roleAdd, { name: 'extra' });
        await client.ask(Auth.roleDelete, { role: 'extra' });
      }),
    },
  },
  {
    things: 'permissions of a role',
    size: 130,
    setUp: ({ client }) => client.ask(Auth.roleAdd, { name: 'role' }),
    add: (etcd, index) => grant(etcd, groupKey('keys', index)),
    jobs: {
      // A role is one record.
      'grant and revoke one': linear(async (etcd) => {
        const key = groupKey('extra', 0);
        await grant(etcd, key);
        await etcd.client.ask(Auth.roleRevokePermission, { role: 'role', key });
      }),
    },
  },
  {
    things: 'keys to maintain',
    size: 2_900,
    add: (etcd, index) => addKey(etcd, index),
    jobs: {
      status: constant(({ client }) => client.ask(Maintenance.status, {})),
      hash: linear(({ client }) => client.hashKv()),
      snapshot: linear(({ client }) => client.snapshot()),
      defragment: linear(({ client }) => client.defragment()),
    },
  },
];
