/**
 * Goal: the shell commands in the README and `docs/` of each release that need replicas still work
 * with the current build.
 * Method: the code blocks come from git, and each runs in a copy of `samples/project`.
 * `cli/documented-commands.test.ts` also covers those that cannot run here.
 */
import t from 'tap';
import { ALL_RELEASES, whyUnavailable } from './release';
import { scriptsOf } from './samples/commands';
import { readSamplePages } from './samples/pages';
import { testScripts } from './samples/test-scripts';

const pages = readSamplePages();

for (const release of ALL_RELEASES) {
  t.test(`${release} has samples`, { skip: whyUnavailable(release) }, (t) => {
    const blocks = pages
      .filter(({ version }) => version === release)
      .flatMap((page) => page.transcripts);
    t.ok(blocks.flatMap(scriptsOf).length >= 5);
    t.end();
  });
}

testScripts(t, pages, 'cluster');
