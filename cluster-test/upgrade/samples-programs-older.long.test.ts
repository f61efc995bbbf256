/** The programs that only the manuals of older releases have still work. */
import t from 'tap';
import { ALL_RELEASES, whyUnavailable } from './release';
import { readSamplePages } from './samples/pages';
import { testPrograms } from './samples/test-programs';

const skip = ALL_RELEASES.map(whyUnavailable).find(Boolean) ?? false;

t.test('the manual of each release is read', { skip }, (t) => {
  const versions = new Set(readSamplePages().map(({ version }) => version));
  t.strictSame([...versions], [...ALL_RELEASES, 'current']);
  t.end();
});

testPrograms(t, 'older');
