/** What the newest release stored opens, whole, with the current code. */
import t from 'tap';
import { LAST_RELEASE } from './release';
import { testStoredData } from './stored-data';

testStoredData(t, LAST_RELEASE);
