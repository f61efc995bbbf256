/** The programs in the manual of the newest release, and of the working tree, still work. */
import t from 'tap';
import { testPrograms } from './samples/test-programs';

testPrograms(t, 'newest');
