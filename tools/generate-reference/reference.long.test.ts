/** docs/reference/ is what `npm run docs` writes, and it covers what the product accepts. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Command } from 'commander';
import t from 'tap';
import { FAULT_ACTIONS } from '../../apiserver/control/faults/spec';
import { packageRoot } from '../../base/node/package-info';
import { buildProgram } from '../../cli/program';
import { npm } from '../../cluster-test/launch/fixtures/cache';
import { DATA_DIR_VARIABLE } from '../../setup/settings/cluster-settings';
import { MEMBER_RULES } from '../../runtime/library/raft/options';
import { StoreClient } from '../../store/client/store-client';
import { OPTION_RULES } from '../../testing/options';
import { POD_RULE_ACTIONS } from '../../workloads/rules/spec';
import { OUTLINES } from './outline';
import { generatePages, REFERENCE_FOLDER, staleFiles, type Pages } from './pages';

let pages: Pages;

t.before(async () => {
  process.chdir(packageRoot());
  // `npm test` builds without declarations.
  npm(packageRoot(), 'run', 'build');
  process.env[DATA_DIR_VARIABLE] = packageRoot();
  pages = await generatePages();
});

/** The text from a heading to the next one. */
function section(page: string, heading: string): string {
  const sections = pages.get(page)!.split(/^#+ /m);
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

/** The names that start no row of a table in `text`. */
function withoutRow(names: readonly string[], text: string): string[] {
  return names.filter((name) => !new RegExp(`^\\| \`${name}[?(<\`]`, 'm').test(text));
}

t.test('the committed reference is current', (t) => {
  t.strictSame(staleFiles(pages, REFERENCE_FOLDER), [], 'if not, run `npm run docs`');
  t.end();
});

t.test('a changed, missing or surplus page is stale, but not the benchmarks', (t) => {
  const kept = Object.fromEntries([...pages].filter(([name]) => name !== 'store.md'));
  const folder = t.testdir({
    ...kept,
    'raft.md': `${pages.get('raft.md')!}.`,
    'old.md': '',
    'benchmarks.md': '',
  });
  t.strictSame(staleFiles(pages, folder).sort(), ['old.md', 'raft.md', 'store.md']);
  t.end();
});

t.test('no page has a path of this machine', (t) => {
  for (const [name, text] of pages)
    t.notOk(text.includes(`${packageRoot()}/`) || text.includes(`"${packageRoot()}"`), name);
  t.end();
});

t.test('each export has a section or is named as low-level, and startRaftNode comes first', (t) => {
  const load = createRequire(join(packageRoot(), 'package.json'));
  for (const { entry, name: page } of OUTLINES) {
    const lowLevel = section(`${page}.md`, 'Low-level exports');
    const isMissing = (name: string) =>
      section(`${page}.md`, name) === '' && !lowLevel.includes(`\`${name}\``);
    t.strictSame(Object.keys(load(entry) as object).filter(isMissing), [], entry);
  }
  t.equal(/^### (.*)/m.exec(pages.get('raft.md')!)?.[1], 'startRaftNode');
  t.equal(section('raft.md', 'RawNode'), '', 'the core is left to its declarations');
  t.equal(section('api-server.md', 'Scheduler'), '', 'so is an inner part of the server');
  t.end();
});

t.test('each option, method and action has a row', (t) => {
  const methods = Object.getOwnPropertyNames(StoreClient.prototype).slice(1);
  const cases = [
    [methods, 'store.md', 'StoreClient'],
    [Object.keys(MEMBER_RULES), 'raft.md', 'StartRaftNodeOptions'],
    [Object.keys(OPTION_RULES), 'testing.md', 'KeelsonOptions'],
    [Object.keys(FAULT_ACTIONS), 'actions.md', 'Fault actions'],
    [Object.keys(POD_RULE_ACTIONS), 'actions.md', 'Pod rules'],
  ] as const;
  for (const [names, page, heading] of cases) {
    t.strictSame(withoutRow(names, section(page, heading)), [], heading);
  }
  t.match(section('testing.md', 'KeelsonOptions'), /`nodes\?` .* number of simulated Nodes/);
  t.end();
});

t.test('each flag is in the section of its command, or in one that it links to', (t) => {
  const missingOf = (command: Command, title: string): string[] => {
    const help = command.createHelp();
    const own = section('commands.md', title);
    const linked = [...own.matchAll(/(?:as for|the) \[`?([^`\]]+)`?\]\(#/g)].map(([, name = '']) =>
      section('commands.md', name.replace(/^flag/, 'Flag')),
    );
    const text = [own, ...linked].join('');
    const flags = help.visibleOptions(command).map((option) => option.flags.replaceAll('|', '\\|'));
    const subcommands = help.visibleCommands(command).filter((each) => each.name() !== 'help');
    return [
      ...(own === '' && command.parent !== null ? [title] : []),
      ...flags.filter((flag) => !/^-[hV],/.test(flag) && !text.includes(`| \`${flag}\` |`)),
      ...subcommands.flatMap((each) => missingOf(each, `${title} ${each.name()}`)),
    ];
  };
  t.strictSame(missingOf(buildProgram(), 'keelson'), []);
  for (const flag of ['--image-level <level>', '--node-cpu <quantity>', '--oidc-client-id <id>']) {
    t.equal(pages.get('commands.md')!.split(`| \`${flag}\` |`).length, 2, `one row of ${flag}`);
  }
  t.match(section('commands.md', 'keelson etcd'), /^ {2}--initial-cluster string$/m);
  t.end();
});
