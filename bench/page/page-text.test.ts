import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { argumentsOf, commandsOf, tablesOf, withMeasurement } from './page-text';

const table = (cell: string): string => `| figure |\n|---|\n| ${cell} |`;
const pageOf = (...paragraphs: readonly string[]): string => `${paragraphs.join('\n\n')}\n`;
const measure = (page: string, command: string, origin: string): string =>
  withMeasurement(page, command, { tables: [table(origin)], origin });

const A = '`npm run bench -- a`';
const B = '`npm run bench -- b` (needs b)';
const C = '`npm run bench -- c`';
const OLD = table('old');
const NEW = table('new');

t.test('a table is never labelled with a build that did not measure it', (t) => {
  const prose = ['`npm run bench -- d` has no table here.', table('written')];
  let page = pageOf('All tables are from old.', A, OLD, OLD, B, OLD, C, OLD, ...prose);
  t.same(commandsOf(page), ['a', 'b', 'c']);
  page = measure(page, 'b', 'new');
  const mostly = (origin: string): string => `Unless a table says otherwise, it is from ${origin}.`;
  const noted = [NEW, 'This table is from new.'];
  t.equal(page, pageOf(mostly('old'), A, OLD, OLD, B, ...noted, C, OLD, ...prose));
  page = measure(page, 'c', 'new');
  const older = [OLD, OLD, 'These tables are from old.'];
  t.equal(page, pageOf(mostly('new'), A, ...older, B, NEW, C, NEW, ...prose));
  page = measure(page, 'a', 'new');
  t.equal(page, pageOf('All tables are from new.', A, NEW, B, NEW, C, NEW, ...prose));
  t.throws(() => measure(pageOf(A, OLD), 'a', 'new'), /exactly one paragraph/);
  t.end();
});

t.test('a command without a table says so until it is measured', (t) => {
  const page = measure(pageOf('All tables are from old.', A, OLD, B), 'a', 'new');
  t.equal(page, pageOf('All tables are from new.', A, NEW, B, 'This has not been measured yet.'));
  t.equal(measure(page, 'b', 'new'), pageOf('All tables are from new.', A, NEW, B, NEW));
  t.end();
});

t.test('only the tables of a whole output are taken', (t) => {
  const output = `2 x CPU\n\n| figure |\n|---|\nRound 1\n| old |\n${NEW}\nDone\n`;
  t.same(tablesOf(output), [OLD, NEW]);
  t.throws(() => tablesOf('Done\n'), /no table/);
  t.throws(() => tablesOf(`${OLD}\nSkipped the part pods.\n`), /Skipped the part pods/);
  t.same(argumentsOf("mixed --rows 'get$|a b' --x=1"), ['mixed', '--rows', 'get$|a b', '--x=1']);
  t.end();
});

t.test('each table of figures in the real page stands under a command', (t) => {
  const page = readFileSync(join(packageRoot(), 'docs/performance.md'), 'utf8');
  const emptied = commandsOf(page).reduce(
    (text, command) => withMeasurement(text, command, { tables: [], origin: 'new' }),
    page,
  );
  const [, measured = ''] = emptied.split(/\n## (?:Method|Tuning)\n/);
  t.match(measured, '## Compared with etcd');
  t.notMatch(measured, /^(\||This table is from)/m);
  t.end();
});
