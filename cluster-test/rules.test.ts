/**
 * Each rule of docs/raft-rules.md and docs/store-rules.md is named by the title of a test, and titles
 * name no others. So is each trap of the Kubernetes API that clients know of real servers, T1 to T30.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../base/node/package-info';
import { readSources } from './tidy/source-tree';

const root = packageRoot();
const tests = readSources(root).filter(
  ({ isTest, path }) => isTest && path !== 'cluster-test/rules.test.ts',
);

interface Page {
  readonly name: string;
  readonly letter: string;
  /** Tests below these folders use such words for something else. */
  readonly except: RegExp;
}

const PAGES: readonly Page[] = [
  { name: 'raft-rules.md', letter: 'R', except: /^$/ },
  // The servers of the papers' figures are S1 to S5.
  { name: 'store-rules.md', letter: 'S', except: /^raft\// },
];

/** Rules named in string literals of tests, with the files: titles, also those from tables. */
function namedInTests({ letter, except }: Omit<Page, 'name'>): Map<string, Set<string>> {
  const named = new Map<string, Set<string>>();
  const pattern = new RegExp(`\\b${letter}\\d{1,2}\\b`, 'g');
  for (const { path, ast } of tests.filter((test) => !except.test(test.path))) {
    const visit = (node: ts.Node): void => {
      if (ts.isStringLiteralLike(node) || ts.isTemplateHead(node) || ts.isTemplateTail(node)) {
        for (const [rule] of node.text.matchAll(pattern)) {
          const files = named.get(rule) ?? new Set();
          named.set(rule, files.add(path));
        }
      }
      ts.forEachChild(node, visit);
    };
    visit(ast);
  }
  return named;
}

for (const page of PAGES) {
  t.test(`every rule of ${page.name} is named by a test`, (t) => {
    const text = readFileSync(join(root, 'docs', page.name), 'utf8');
    const rows = text.matchAll(new RegExp(`^\\| (${page.letter}\\d+) \\|`, 'gm'));
    const rules = new Set([...rows].map(([, rule]) => rule as string));
    t.ok(rules.size > 30, `${rules.size} rules are on the page`);
    const named = namedInTests(page);
    const missing = [...rules].filter((rule) => !named.has(rule));
    t.same(missing, [], 'rules without a test');
    const unknown = [...named].filter(([rule]) => !rules.has(rule));
    t.same(
      unknown.map(([rule, files]) => `${rule} in ${[...files].join(', ')}`),
      [],
      'tests that name a rule which is not on the page',
    );
    t.end();
  });
}

t.test('every trap of the Kubernetes API is named by a test', (t) => {
  // The transport of Raft has rules T of its own.
  const named = namedInTests({ letter: 'T', except: /^(?!apiserver\/|cluster-test\/)/ });
  const traps = Array.from({ length: 30 }, (_, index) => `T${String(index + 1)}`);
  const missing = traps.filter((trap) => !named.has(trap));
  t.same(missing, [], 'traps without a test');
  t.end();
});
