/**
 * Every rule id that is cited is defined in a RULES.md, and the core rules each have a test.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../../base/node/package-info';
import { isTestPath, sourcePaths } from './source-tree';

interface Series {
  readonly letter: string;
  readonly page: string;
  /** Whether the letter means this series in a file; in all by default. */
  readonly appliesTo?: (path: string) => boolean;
  readonly needsTests: boolean;
}

const SERIES: readonly Series[] = [
  { letter: 'R', page: 'raft/RULES.md', needsTests: true },
  { letter: 'N', page: 'raft/RULES.md', needsTests: true },
  {
    letter: 'S',
    page: 'store/RULES.md',
    // The figures of the Raft papers call their servers S1 to S5.
    appliesTo: (path) => !path.startsWith('raft/'),
    needsTests: true,
  },
  { letter: 'K', page: 'apiserver/RULES.md', needsTests: false },
  { letter: 'T', page: 'apiserver/RULES.md', needsTests: true },
];

const read = (path: string) => readFileSync(join(packageRoot(), path), 'utf8');

const sourceFiles = sourcePaths(packageRoot()).map((path) => ({ path, text: read(path) }));
const otherFiles = ['docs', 'raft', 'store']
  .flatMap((folder) =>
    readdirSync(join(packageRoot(), folder), { recursive: true, encoding: 'utf8' }).map(
      (name) => `${folder}/${name}`,
    ),
  )
  .filter((path) => /\.(proto|md)$/.test(path))
  .concat('apiserver/RULES.md', 'cluster-test/README.md')
  .map((path) => ({ path, text: read(path) }));
const files = [...sourceFiles, ...otherFiles];

/** The string literals of each test file: its titles, including those that come from tables. */
const testStrings = sourceFiles
  .filter(({ path }) => isTestPath(path))
  .map(({ path, text }) => {
    const strings: string[] = [];
    const visit = (node: ts.Node): void => {
      if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node)) strings.push(node.text);
      ts.forEachChild(node, visit);
    };
    visit(ts.createSourceFile(path, text, ts.ScriptTarget.ES2022));
    return { path, text: strings.join('\n') };
  });

function definedIds({ letter, page }: Series): readonly string[] {
  const text = read(page);
  return text.match(new RegExp(`(?<=^\\| )${letter}\\d+(?= \\|)`, 'gm')) ?? [];
}

function citations({ letter, appliesTo = () => true }: Series, sources: typeof files) {
  // The lookahead skips the hour of a timestamp.
  const pattern = new RegExp(`\\b${letter}\\d{1,3}\\b(?!:\\d)`, 'g');
  return sources
    .filter(({ path }) => appliesTo(path))
    .flatMap(({ path, text }) => (text.match(pattern) ?? []).map((id) => ({ id, path })));
}

for (const series of SERIES) {
  const name = `${series.letter} rule (${series.page})`;
  const defined = definedIds(series);

  t.test(`every cited ${name} is defined once`, (t) => {
    const cited = citations(series, files);
    t.ok(cited.length > 0, 'citations are found');
    const unknown = cited.filter(({ id }) => !defined.includes(id));
    t.same(unknown, [], `ids without a row in ${series.page}`);
    t.same(defined, [...new Set(defined)], 'no id has two rows');
    t.end();
  });

  if (!series.needsTests) continue;
  t.test(`every ${name} is named by a test`, (t) => {
    const tested = new Set(citations(series, testStrings).map(({ id }) => id));
    const untested = defined.filter((id) => !tested.has(id));
    t.same(untested, [], 'rules without a test');
    t.end();
  });
}
