import t from 'tap';
import { amountsJson } from '../machinery/amounts';
import type { KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import type { ControllerContext, ResourceQuota } from './framework';
import { QuotaCounter } from './quota-counter';

const PODS = { group: '', version: 'v1', resource: 'pods', keySegment: 'pods', isNamespaced: true };
const EVENTS = { ...PODS, resource: 'events', keySegment: 'events' };

function pod(name: string, cpu: string, metadata = {}): KubernetesObject {
  const containers = [{ resources: { requests: { cpu } } }];
  return { metadata: { name, namespace: 'ns', ...metadata }, spec: { containers } };
}

/** A counter over stored Pods, whose events arrive only when it waits for them. */
function setUp(...initial: readonly KubernetesObject[]) {
  const stored = new Map(initial.map((each) => [each.metadata.name, each]));
  const events: (() => void)[] = [];
  const state = {
    lists: 0,
    nowMs: 0,
    behind: [] as object[],
    duringList: (): unknown => undefined,
  };
  const deliver = (): void => events.splice(0).forEach((event) => event());
  const counter = new QuotaCounter({
    resources: { all: () => [PODS, EVENTS] as unknown as ResourceDefinition[] },
    clock: { wallMs: () => state.nowMs },
    client: {
      send: () => Promise.resolve({ metadata: { resourceVersion: '1' } }),
      *pages() {
        state.lists++;
        const page = [...stored.values()];
        state.duringList();
        yield page;
      },
    },
    catchUp: () => {
      if (state.behind.length === 0) deliver();
      return Promise.resolve(state.behind);
    },
  } as unknown as ControllerContext);
  const write = (name: string, object?: KubernetesObject): void => {
    if (object === undefined) stored.delete(name);
    else stored.set(name, object);
    events.push(() => counter.observe('pods', { name, namespace: 'ns' }, object));
  };
  const used = async (hard: object = { cpu: '9' }): Promise<unknown> => {
    const quota = { metadata: { name: 'q', namespace: 'ns' }, spec: { hard } };
    return amountsJson(await counter.usedBy(quota as unknown as ResourceQuota));
  };
  return { counter, state, stored, write, deliver, used };
}

t.test('a recount has every stored change, and lists only for a new spec', async (t) => {
  const { counter, state, write, used } = setUp(pod('a', '1'), pod('b', '2'));
  t.same(await used(), { cpu: '3' });
  write('a');
  write('b', pod('b', '500m'));
  write('c', pod('c', '4'));
  counter.observe('pods', { name: 'c', namespace: 'other' }, pod('d', '1'));
  t.same(await used(), { cpu: '4500m' });
  t.equal(state.lists, 1);
  t.same(await used({ pods: '9' }), { pods: '2' });
  t.equal(state.lists, 2);
});

t.test('a list does not overwrite a later event, and a failed one is repeated', async (t) => {
  const { state, write, deliver, used } = setUp(pod('a', '1'), pod('b', '2'));
  state.duringList = () => {
    throw new Error('unavailable');
  };
  await t.rejects(used(), /unavailable/);
  state.duringList = () => {
    write('a');
    deliver();
  };
  t.same(await used(), { cpu: '2' });
});

t.test('a recount lists if events are late, lost or not observed', async (t) => {
  const { counter, state, stored, write, used } = setUp(pod('a', '1'));
  await used();
  state.behind = [PODS];
  write('b', pod('b', '2'));
  t.same(await used(), { cpu: '3' });
  state.behind = [];
  stored.delete('a');
  counter.forgetResource('pods');
  state.duringList = () => {
    state.duringList = () => undefined;
    counter.forgetResource('pods');
    write('c', pod('c', '4'));
  };
  t.same(await used(), { cpu: '6' }, 'also if that happens during the count');
  t.same(await used({ 'count/events': '9' }), { 'count/events': '2' });
  stored.clear();
  t.same(await used({ 'count/events': '9' }), { 'count/events': '0' });
});

t.test('a terminating Pod counts until its grace period has ended', async (t) => {
  const { state, write, used } = setUp(pod('a', '1'));
  await used();
  const deletion = { deletionTimestamp: '1970-01-01T00:00:00Z', deletionGracePeriodSeconds: 1 };
  write('a', pod('a', '1', deletion));
  t.same(await used(), { cpu: '1' });
  state.nowMs = 2_000;
  t.same(await used(), { cpu: '0' });
});

t.test('a sum is written in the notation of the objects that remain', async (t) => {
  const { write, used } = setUp(pod('a', '1G'), pod('b', '1Gi'));
  t.same(await used(), { cpu: '2073741824' });
  write('a');
  t.same(await used(), { cpu: '1Gi' });
});
