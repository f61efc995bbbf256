/** The frozen directories and backups of `keelson up`, in the first five releases. */
import t from 'tap';
import { ALL_RELEASES } from '../release';
import { checkUp } from './check-up';
import { UP } from './forms/up';
import { testForm } from './test-form';

t.setTimeout(28 * 60_000);

testForm(t, UP, checkUp, ALL_RELEASES.slice(0, 5));
