/** `BytesMap` beside a `Map` of strings, with keys whose hashes collide. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import t from 'tap';
import { BytesMap, shortHash } from './bytes-map';

const COLLIDING = ['k87022', 'k147620'] as const;

t.test('it behaves like a map of strings, whatever the hashes', (t) => {
  t.equal(shortHash(Buffer.from(COLLIDING[0])), shortHash(Buffer.from(COLLIDING[1])));
  const keys = [...COLLIDING, '', 'a', 'ab'];
  const property = fc.property(fc.array(fc.constantFrom(...keys)), (written) => {
    const map = new BytesMap<number>();
    const model = new Map<string, number>();
    for (const [value, key] of written.entries()) {
      assert.equal(map.set(Buffer.from(key), value), model.get(key));
      model.set(key, value);
      for (const each of keys) assert.equal(map.get(Buffer.from(each)), model.get(each));
    }
    assert.equal(map.size, model.size);
    assert.deepEqual(map.values(), [...model.values()]);
  });
  t.doesNotThrow(() => fc.assert(property));
  t.end();
});
