/** Clients of one simulated store, for the tests of typed values. */
import t, { type Test } from 'tap';
import { delay } from '../../../base/ports/clock';
import { double, World } from '../../test-support/wire-world';
import type { ServedStore } from '../../wire';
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
