/**
 * Goal: the shell commands in the README and `docs/` of the last release and of the working tree
 * that need replicas work with the current build.
 * Method: the code blocks come from git, and each runs in a copy of `samples/project`.
 * `cli/documented-commands.test.ts` also covers those that cannot run here.
 */
import t from 'tap';
import { LAST_RELEASE, whyUnavailable } from './release';
import { scriptsOf } from './samples/commands';
import { readSamplePages } from './samples/pages';
import { testScripts } from './samples/test-scripts';

const pages = readSamplePages();

t.test(`${LAST_RELEASE} has samples`, { skip: whyUnavailable(LAST_RELEASE) }, (t) => {
  const blocks = pages
    .filter(({ version }) => version === LAST_RELEASE)
    .flatMap((page) => page.transcripts);
  t.ok(blocks.flatMap(scriptsOf).length >= 5);
  t.end();
});

testScripts(t, pages, 'cluster');
