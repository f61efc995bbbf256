import { once } from 'node:events';
import t from 'tap';
import type { KubernetesObject } from '../machinery/object';
import { objectAtRevision, untypedFormat } from '../storage';
import { conversionCache } from './conversion-cache';
import { sourceOf, VersionReader } from './version-reader';

function stored(name: string, padding = '') {
  const object = { kind: 'K', apiVersion: 'v1', metadata: { name }, padding };
  const at = { path: name, resourceVersion: '5', object, json: new Uint8Array() };
  return objectAtRevision(object, at, untypedFormat);
}

function readerWith(bytesMax: number, onCall: (count: number, signal?: AbortSignal) => unknown) {
  const convert = async (objects: readonly KubernetesObject[], signal?: AbortSignal) => {
    await onCall(objects.length, signal);
    return objects.map((object) => ({ ...object, apiVersion: 'v2' }));
  };
  const webhook = { selectable: [], convert };
  return new VersionReader(
    { apiVersion: 'v2', format: untypedFormat, fromStorage: (same) => same, webhook },
    conversionCache(bytesMax).newPartition(),
  );
}

t.test('a list that exceeds the cache is complete, and only what fits is kept', async (t) => {
  const calls: number[] = [];
  const reader = readerWith(35_000, (count) => calls.push(count));
  const sources = ['a', 'b', 'c', 'd', 'e'].map((name) => sourceOf(stored(name, 'x'.repeat(1e4))));
  for (let round = 0; round < 2; round++) {
    const items = await reader.readAll(sources);
    t.equal(
      items.map(({ path, object }) => path + object.apiVersion!).join(),
      'av2,bv2,cv2,dv2,ev2',
    );
  }
  t.same(calls, [5, 2]);
});

t.test('a DELETED event does not share the cache entry of its revision', async (t) => {
  const reader = readerWith(1e6, () => undefined);
  await reader.read(stored('a', 'before'), 'deleted');
  t.equal((await reader.read(stored('a', 'after'), 'current')).object['padding'], 'after');
});

t.test('watchers that share a call are cancelled independently', async (t) => {
  const caller = new AbortController();
  const waiter = new AbortController();
  const reader = readerWith(1e6, async (_, signal) => {
    if (signal === caller.signal) await once(signal, 'abort');
    signal?.throwIfAborted();
  });
  const [calling, waiting, staying] = [caller, waiter, new AbortController()].map(({ signal }) =>
    reader.readShared([sourceOf(stored('a'))], signal),
  );
  waiter.abort();
  await t.rejects(waiting!);
  caller.abort();
  await t.rejects(calling!);
  t.equal((await staying!)[0]?.object.apiVersion, 'v2');
});
