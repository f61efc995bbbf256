/** Which failures of decoding a record count as corruption (S7). */
import t from 'tap';
import { decodeBody, RecordWriter, type BodyReader } from './checked-record';
import { NAMESPACE } from './keyspace';

function decode<T>(read: (body: BodyReader) => T): T[] {
  const results: T[] = [];
  const writer = new RecordWriter().key(NAMESPACE.index).body().reserve(8).varint(7);
  writer.putInto({
    put: (key, value) => results.push(decodeBody('here', key, value, read)),
    delete: () => undefined,
  });
  return results;
}

t.test('a body that ends early is corrupt, and a bug in a decoder is not', (t) => {
  t.same(
    decode((body) => body.next()),
    [7],
  );
  t.throws(() => decode((body) => body.raw(9)), { code: 'STORE_CORRUPT' });
  // Corruption would make the member replace its state.
  const bug = new TypeError('a bug');
  t.throws(
    () =>
      decode(() => {
        throw bug;
      }),
    bug,
  );
  t.end();
});
