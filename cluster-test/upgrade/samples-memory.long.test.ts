/** Like `samples-clusters.long.test.ts`, for the shell commands that need no replicas. */
import t from 'tap';
import { readSamplePages } from './samples/pages';
import { testScripts } from './samples/test-scripts';

testScripts(t, readSamplePages(), 'server');
