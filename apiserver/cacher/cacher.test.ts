/** Runs the `Storage` conformance suite against the watch cache, on a model of the store. */
import t from 'tap';
import { conformReads, conformWatches, conformWrites } from '../storage/conformance/index';
import { makeSubject } from './test-support/cached-subject';

t.test('writes', (t) => {
  conformWrites(t, makeSubject);
  t.end();
});

t.test('reads', (t) => {
  conformReads(t, makeSubject);
  t.end();
});

t.test('watches', (t) => {
  conformWatches(t, makeSubject);
  t.end();
});
