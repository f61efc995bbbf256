/** The programs in the manual of the last release, and of the working tree, still work. */
import t from 'tap';
import { testPrograms } from './samples/test-programs';

testPrograms(t);
