/** What the release before the newest stored opens, and at full size what all before it stored. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { ALL_RELEASES } from './release';
import { testStoredData } from './stored-data';

for (const release of ALL_RELEASES.slice(isLongRun ? 0 : -2, -1)) testStoredData(t, release);
