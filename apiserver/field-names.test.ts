/** Misspelt fields do not compile: `npm run check` fails if a line marked here has no error. */
import t from 'tap';
import type { Service, StoredObject } from './controllers';
import { listAt, objectAt, textAt, valueAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { absent, without } from './registry/resources/defaults/fill';
import { immutable } from './registry/resources/validation/change';
import { distinct, fields, required } from './registry/resources/validation/check';

const json: JsonObject = { metadata: { labels: { app: 'web' } }, spec: { externalName: 'a.b' } };
const service = json as Service;
const stored = json as StoredObject;

t.test('fields, map keys and computed names compile', (t) => {
  t.equal(textAt(json, 'spec', 'externalName'), 'a.b');
  t.equal(textAt(service, 'spec', 'externalName'), 'a.b');
  t.equal(textAt(stored, 'spec', 'externalName'), 'a.b');
  t.equal(textAt(json, 'metadata', 'labels', 'app'), 'web');
  t.equal(textAt(service.metadata.labels, 'app'), 'web');
  t.equal(textAt(service, ...'spec.externalName'.split('.')), 'a.b');
  t.end();
});

t.test('a wrong path, which would read as absent, does not compile', (t) => {
  // @ts-expect-error: misspelt
  t.equal(textAt(objectAt(json, 'spec'), 'externalname'), '');
  // @ts-expect-error: misspelt, in an object of any kind
  t.equal(textAt(stored, 'spec', 'externalname'), '');
  // @ts-expect-error: misspelt, after a computed path
  t.equal(textAt(json, ...'spec'.split('.'), 'externalname'), '');
  // @ts-expect-error: no metadata has this field
  t.equal(textAt(json, 'metadata', 'externalName'), '');
  // @ts-expect-error: a path does not enter a list
  t.equal(valueAt(json, 'spec', 'containers', 'image'), undefined);
  // @ts-expect-error: a field of a Pod, not of a Service
  t.equal(listAt(service, 'spec', 'containers').length, 0);
  // @ts-expect-error: a step is missing
  t.equal(textAt(service, 'externalName'), '');
  t.end();
});

t.test('a check or default of a misspelt field does not compile', (t) => {
  // @ts-expect-error: misspelt
  t.ok(fields({ type: required(), externalname: required() }));
  // @ts-expect-error: misspelt
  t.ok(immutable('spec.type', 'spec.externalname'));
  // @ts-expect-error: misspelt
  t.ok(distinct('nmae'));
  // @ts-expect-error: misspelt
  t.ok(absent({ replica: 1 }));
  // @ts-expect-error: misspelt
  t.ok(without('externalname'));
  t.end();
});
