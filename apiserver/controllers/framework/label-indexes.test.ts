import t from 'tap';
import type { LabelSelector } from './generated/objects';
import { keyOf } from './keys';
import { kindOf, type StoredObject } from './kinds';
import { labelsIndex, selectorsIndex } from './label-indexes';
import { ObjectCache } from './lister';

type Thing = StoredObject & { readonly selector?: LabelSelector };

function thing(key: string, labels?: object, selector?: object): Thing {
  const [namespace, name] = key.split('/');
  return { metadata: { namespace, name, labels }, selector } as unknown as Thing;
}

function cacheOf(...things: readonly Thing[]): ObjectCache<Thing> {
  const cache = new ObjectCache(kindOf<Thing>('v1', 'Thing', 'things'));
  for (const each of things) cache.set(keyOf(each), each);
  return cache;
}

t.test('the selectors of an object are found without reading those of other labels', (t) => {
  const cache = cacheOf(
    thing('ns/all', {}, {}),
    thing('ns/none'),
    thing('ns/expression', {}, { matchExpressions: [{ key: 'b', operator: 'Exists' }] }),
    thing('ns/both', {}, { matchLabels: { a: '1', b: '1' } }),
    thing('ns/unrelated', {}, { matchLabels: { a: '2' } }),
    thing('other/all', {}, {}),
  );
  let read: string[] = [];
  const selecting = selectorsIndex(cache, (each) => (read.push(keyOf(each)), each.selector));
  read = [];
  t.same(selecting(thing('ns/x', { a: '1' })).map(keyOf), ['ns/all']);
  t.same(read, ['ns/all', 'ns/expression', 'ns/both']);
  const found = selecting(thing('ns/x', { b: '1', a: '1' }));
  t.same(found.map(keyOf), ['ns/all', 'ns/expression', 'ns/both']);
  t.end();
});

t.test('objects are found by all of their labels', (t) => {
  const labelled = labelsIndex(
    cacheOf(
      thing('ns/a', { a: '1' }),
      thing('ns/b', { a: '1', b: '1' }),
      thing('other/a', { a: '1' }),
    ),
  );
  t.same(labelled('ns', { a: '1' }).map(keyOf), ['ns/a', 'ns/b']);
  t.same(labelled('ns', { a: '1', b: '1' }).map(keyOf), ['ns/b']);
  t.same(labelled('other', {}).map(keyOf), ['other/a']);
  t.end();
});
