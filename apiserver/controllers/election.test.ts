/** The controller election over a slow or failing store. */
import t from 'tap';
import { Scheduler } from '../../base/async/scheduler';
import { STILL_CLOCK } from '../../base/test-support/still-clock';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { LoopbackRequest } from '../loopback';
import type { KubernetesObject } from '../machinery/object';
import { internalError, notFound, objectModified } from '../machinery/status';
import { Election } from './election';

const LEASES = { group: 'coordination.k8s.io', resource: 'leases' };

/** One Lease with optimistic concurrency, and the servers that compete for it. */
class World {
  readonly clock = new ManualClock();
  readonly events: string[] = [];
  lease: KubernetesObject | undefined;
  writes = 0;
  /** Affects the server `a` only. */
  fault: 'slow' | 'unreachable' | 'responseLost' | 'writesFail' | 'full' | undefined;
  /** Affects all servers. */
  isFull = false;

  start(name: string): void {
    const client = { send: (request: LoopbackRequest) => this.#send(name, request) };
    const warn = (message: string): void => {
      if (message.startsWith('lost')) this.events.push(`${name} warns`);
    };
    const logger = { ...nullLogger, warn };
    const flow = new Scheduler(STILL_CLOCK).background('election');
    const election = new Election({ client, flow, clock: this.clock, logger, name, uid: '1' });
    void election.run(new AbortController().signal, async (term) => {
      this.events.push(`${name} leads`);
      await new Promise((resolve) => term.addEventListener('abort', resolve));
      this.events.push(`${name} stops`);
    });
  }

  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      this.clock.advance(100);
      await new Promise(setImmediate);
    }
  }

  async #send(name: string, { method, body }: LoopbackRequest): Promise<KubernetesObject> {
    const fault = name === 'a' ? this.fault : undefined;
    if (fault === 'slow') await delay(this.clock, 9_000);
    if (fault === 'unreachable') throw internalError(fault);
    if (this.lease === undefined && method !== 'POST') throw notFound(LEASES, 'lease');
    if (method === 'GET') return this.lease!;
    if (fault === 'writesFail') throw internalError(fault);
    if (fault === 'full' || this.isFull) {
      throw internalError('Storage quota exceeded (NOSPACE alarm on 1)');
    }
    const { metadata, ...rest } = body as KubernetesObject;
    if (metadata.resourceVersion !== this.lease?.metadata.resourceVersion) {
      throw objectModified(LEASES, 'lease');
    }
    this.lease = { ...rest, metadata: { ...metadata, resourceVersion: String(++this.writes) } };
    if (fault === 'responseLost') throw internalError(fault);
    return this.lease;
  }
}

t.test('a lone server keeps its Lease and its controllers (K87)', async (t) => {
  for (const fault of ['slow', 'unreachable', 'responseLost', 'deleted'] as const) {
    const world = new World();
    world.start('a');
    await world.run(1_000);
    if (fault === 'deleted') world.lease = undefined;
    else world.fault = fault;
    await world.run(30_000);
    world.fault = undefined;
    const { writes } = world;
    await world.run(30_000);
    t.same(world.events, ['a leads'], fault);
    t.match(world.lease, { spec: { holderIdentity: 'a_1', leaseTransitions: 0 } });
    t.ok(world.writes > writes, 'it renews again');
  }
});

t.test('a server stops its controllers once it sees that another took over (K87)', async (t) => {
  for (const fault of ['slow', 'unreachable', 'writesFail'] as const) {
    const world = new World();
    world.start('a');
    await world.run(1_000);
    world.start('b');
    await world.run(30_000);
    t.same(world.events.splice(0), ['a leads']);
    world.fault = fault;
    await world.run(5_000);
    t.equal(world.events[0], 'b leads', fault);
    if (fault === 'unreachable') world.fault = undefined;
    await world.run(20_000);
    t.same(world.events, ['b leads', 'a stops', 'a warns']);
  }
});

t.test('a lone server rarely writes, yet a successor waits only 5 s (K87)', async (t) => {
  const world = new World();
  world.start('a');
  await world.run(60_000);
  t.ok(world.writes <= 7, `${world.writes} writes in a minute`);
  world.fault = 'unreachable';
  world.start('b');
  await world.run(5_000);
  t.same(world.events, ['a leads', 'b leads']);
});

t.test('a server leads on a full store, and writes its Lease later or yields (S59)', async (t) => {
  for (const holder of [undefined, '', 'a_0']) {
    for (const hasRival of [false, true]) {
      const world = new World();
      const metadata = { resourceVersion: '0' };
      if (holder !== undefined) world.lease = { metadata, spec: { holderIdentity: holder } };
      world.fault = 'full';
      world.start('a');
      await world.run(30_000);
      t.strictSame(world.events.splice(0), ['a leads']);
      if (hasRival) world.start('b');
      else world.fault = undefined;
      await world.run(10_000);
      t.strictSame(world.events, hasRival ? ['b leads', 'a stops', 'a warns'] : []);
      t.match(world.lease, { spec: { holderIdentity: hasRival ? 'b_1' : 'a_1' } });
    }
  }
});

t.test(
  'only the holder leads on a full store, and after it, whenever that ends (S59)',
  async (t) => {
    for (let fullMs = 10_000; fullMs < 22_000; fullMs += 500) {
      const world = new World();
      world.start('a');
      await world.run(1_000);
      world.start('b');
      await world.run(5_000);
      world.isFull = true;
      await world.run(fullMs);
      world.isFull = false;
      await world.run(10_000);
      t.strictSame(world.events, ['a leads'], `${fullMs} ms`);
    }
  },
);

t.test('the Lease of a dead server is taken once a full store accepts it (S59)', async (t) => {
  const world = new World();
  const spec = { holderIdentity: 'dead_1', leaseDurationSeconds: 4 };
  world.lease = { metadata: { resourceVersion: '0' }, spec };
  world.isFull = true;
  world.start('a');
  world.start('b');
  await world.run(40_000);
  t.strictSame(world.events, []);
  world.isFull = false;
  await world.run(6_000);
  t.equal(world.events.length, 1);
});

t.test('a restarted holder leads on a full store although its first write fails', async (t) => {
  const world = new World();
  world.lease = { metadata: { resourceVersion: '0' }, spec: { holderIdentity: 'a_0' } };
  world.fault = 'writesFail';
  world.start('a');
  await world.run(1_000);
  world.fault = 'full';
  await world.run(1_000);
  t.strictSame(world.events, ['a leads']);
});
