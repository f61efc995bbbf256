import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { planBenchmark } from '../benchmarks';
import { parseFlags } from '../flags';
import { argumentsOf, commandsNamed, commandsOf, tablesOf, withMeasurement } from './page-text';

const table = (cell: string): string => `| figure |\n|---|\n| ${cell} |`;
const pageOf = (...paragraphs: readonly string[]): string => `${paragraphs.join('\n\n')}\n`;
const measure = (page: string, command: string, origin: string): string =>
  withMeasurement(page, command, { tables: [table(origin)], origin });

const A = '`npm run bench -- a`';
const B = '`npm run bench -- b` (needs b)';
const C = '`npm run bench -- c`';
const OLD = table('old');
const NEW = table('new');
const REAL_PAGE = readFileSync(join(packageRoot(), 'docs/reference/benchmarks.md'), 'utf8');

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

t.test('a command is named by its number or by its first words', (t) => {
  const commands = ['a --only x,y', 'a --only x,z', 'ab'];
  t.same(commandsNamed(commands, '2'), ['a --only x,z']);
  t.same(commandsNamed(commands, 'a'), commands.slice(0, 2));
  t.same(commandsNamed(commands, '4'), []);
  t.end();
});

t.test('each table of the real page stands under a command', (t) => {
  const emptied = commandsOf(REAL_PAGE).reduce(
    (text, command) => withMeasurement(text, command, { tables: [], origin: 'new' }),
    REAL_PAGE,
  );
  t.match(emptied, '## Compared with etcd');
  t.notMatch(emptied, /^(\||This table is from)/m);
  t.end();
});

t.test('each command of the real page names a benchmark, with its flags and parts', (t) => {
  const plan = (command: string): unknown => {
    const { names, flags } = parseFlags(argumentsOf(command));
    return planBenchmark(names, flags);
  };
  for (const command of commandsOf(REAL_PAGE)) t.type(plan(command), 'function', command);
  t.equal(plan('nothing'), undefined);
  t.throws(() => plan('etcd --only nothing'), /the parts are/);
  t.throws(() => plan('etcd --nothing'), /Unknown option/);
  t.throws(() => plan('etcd --seconds 0'), /above 0/);
  t.throws(() => plan('etcd --dry-run'), /Only page/);
  t.end();
});
