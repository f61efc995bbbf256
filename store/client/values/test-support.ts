/** Clients of a simulated store or cluster, for the tests of typed values. */
import t, { type Test } from 'tap';
import { assert } from '../../../base/assert';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { realCredentials } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import type { AuthChange } from '../../auth';
import { SimReplicas } from '../../test-support/sim-replicas';
import { double, World } from '../../test-support/wire-world';
import { createKvClient, withLogin, type ServedStore } from '../../wire';
import { StoreClient } from '../store-client';
import type { Feed } from './contract';

/** What a test gets. */
export interface Setting {
  readonly store: StoreClient;
  readonly other: StoreClient;
  /** The store behind the server. */
  readonly served: ServedStore;
  /** Methods that replace those of the served store. */
  readonly overrides: { -readonly [Name in keyof ServedStore]?: ServedStore[Name] };
  /** Waits on the simulated clock. */
  readonly pass: (ms: number) => Promise<void>;
}

/** Takes the next item of a feed; undefined at its end. */
export function readerOf<Item>(feed: Feed<Item>): () => Promise<Item | undefined> {
  const items = feed[Symbol.asyncIterator]();
  return async () => (await items.next()).value as Item | undefined;
}

/** A test with two clients of an empty store. */
export function withClients(name: string, run: (t: Test, setting: Setting) => Promise<void>): void {
  void t.test(name, async (t) => {
    const world = new World(name);
    const { kv: served } = await world.store();
    const overrides = {};
    await world.serve('a', double(served, overrides));
    const { clock } = world.simulator.process('user');
    const connect = (): StoreClient => new StoreClient(world.client(['a']), clock);
    const pass = (ms: number): Promise<void> => delay(clock, ms);
    await world.run(run(t, { store: connect(), other: connect(), served, overrides, pass }), 1e7);
  });
}

/** Three members with authentication on. Eve may use the keys below `/own/`. */
export async function startCluster(t: Test) {
  const cluster = new SimReplicas(t.name, 3);
  const { simulator, network } = cluster;
  // A real hash is checked on another thread, for which virtual time does not wait.
  cluster.credentials = { ...realCredentials(4), isPassword: () => Promise.resolve(true) };
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((each) => each !== leader);
  const { replica } = leader;
  assert(follower !== undefined && replica !== undefined, 'a cluster has started');
  const run = <T>(work: Promise<T>) => simulator.runUntilSettled(work, 120_000);
  const range = { start: utf8('/own/'), end: prefixRangeEnd(utf8('/own/')) };
  const changes: AuthChange[] = [
    { kind: 'roleAdd', role: 'eve' },
    { kind: 'roleGrantPermission', role: 'eve', permission: { kind: 'readWrite', range } },
    ...['root', 'eve'].flatMap((user): AuthChange[] => [
      { kind: 'userAdd', user, passwordHash: 'word' },
      { kind: 'userGrantRole', user, role: user },
    ]),
    { kind: 'enable', tokenSecret: 'secret' },
  ];
  for (const change of changes) await run(replica.kv.changeAuth(change));
  let clients = 0;
  const connect = (user: string, endpoints = cluster.endpoints) => {
    const process = simulator.process(`${user}${++clients}`);
    const kv = createKvClient({
      network: withLogin(network.of(process), { user, password: 'word' }),
      clock: process.clock,
      random: simulator.random.fork(`client ${clients}`),
      endpoints,
    });
    return Object.assign(new StoreClient(kv, process.clock), { kv, process });
  };
  return { cluster, simulator, leader, follower, run, connect };
}

/** Adds one to `/own/n` in a transaction, which calls `during` after its read. */
export function increment(
  store: StoreClient,
  during: () => unknown = () => undefined,
): Promise<void> {
  const view = store.values<number>('/own/');
  return store.transaction(async (tx) => {
    tx.set(view, 'n', ((await tx.get(view, 'n')) ?? 0) + 1);
    await during();
  });
}
