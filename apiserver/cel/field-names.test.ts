/** Escaped field names. */
import t from 'tap';
import { escapedName, plainName } from './field-names';

t.test('an escaped name stands for the original, even if that looks escaped', (t) => {
  for (const name of ['if', 'a.b-c/d', 'a__b', 'a__dot__b', '__if__', 'a_.b']) {
    t.equal(plainName(escapedName(name) ?? ''), name);
  }
  t.end();
});
