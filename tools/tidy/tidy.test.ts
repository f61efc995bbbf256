/**
 * The project rules that types and lint cannot check: layers, restricted imports, cycles and
 * wording. A failure names the file, the line and what to do instead.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../../base/node/package-info';
import { fileCycles, folderCycles } from './cycles';
import {
  DOORS,
  layerOf,
  importViolation,
  OPEN_FOLDERS,
  SIDE_DOORS,
  testSupportViolation,
} from './layers';
import { parseSource, readSources, type SourceFile } from './source-tree';
import { openingComplaints, wordingComplaints } from './wording';

const root = packageRoot();
const sources = readSources(root);
const byPath = new Map(sources.map((file) => [file.path, file]));
const product = sources.filter((file) => !file.isTest && layerOf(file.path) < 9);

/** The one method of a test that {@link none} needs. */
interface Check {
  equal(found: unknown, wanted: unknown, message: string): unknown;
}

function none(t: Check, complaints: readonly string[], rule: string): void {
  t.equal(complaints.length, 0, `${rule}${complaints.map((c) => `\n      ${c}`).join('')}`);
}

t.test('no import goes up a layer or across top-level folders', (t) => {
  const complaints: string[] = [];
  for (const file of sources.filter(({ path }) => !path.endsWith('.test.ts'))) {
    const check = file.isTest ? testSupportViolation : importViolation;
    for (const { target, line } of file.imports) {
      if (target === undefined) continue;
      if (!byPath.has(target)) continue;
      const violation = check(file.path, target);
      if (violation !== undefined)
        complaints.push(`${file.path}:${String(line)} ${target} ${violation}`);
    }
  }
  none(t, complaints, 'imports go down only');
  t.end();
});

t.test('a folder with an index is imported through it', (t) => {
  const complaints: string[] = [];
  for (const file of product) {
    for (const { target, line } of file.imports) {
      if (target === undefined || SIDE_DOORS.includes(target)) continue;
      const folder = dirname(target);
      const isInside = file.path.startsWith(`${folder}/`);
      if (isInside || OPEN_FOLDERS.includes(folder) || !byPath.has(`${folder}/index.ts`)) continue;
      // The root files of the API server are the contract of the controllers that run in it.
      if (folder === 'apiserver' && file.path.startsWith('workloads/')) continue;
      // So are those of the store for its backups.
      if (folder === 'store' && file.path.startsWith('backup/')) continue;
      if (target !== `${folder}/index.ts`) {
        complaints.push(`${file.path}:${String(line)} enters ${target}: import ${folder}`);
      }
    }
  }
  none(t, complaints, 'folders have one door');
  t.end();
});

t.test('restricted modules are imported only by their designated files', (t) => {
  const complaints: string[] = [];
  for (const file of sources) {
    if (file.isTest || layerOf(file.path) === 9) continue;
    for (const { specifier, line } of file.imports) {
      const door = DOORS.find(([pattern]) => pattern.test(specifier));
      if (door !== undefined && !door[1].test(file.path)) {
        complaints.push(
          `${file.path}:${String(line)} imports ${specifier}: ${String(door[1])} is its door`,
        );
      }
    }
  }
  none(t, complaints, 'doors');
  t.end();
});

t.test('there are no import cycles', (t) => {
  none(t, fileCycles(sources), 'no cycles of files');
  none(t, folderCycles(sources), 'no cycles of top-level folders');
  t.end();
});

t.test('a folder cycle is found through lazy requires, type imports and tests', (t) => {
  const cycles = (files: Record<string, string>) =>
    folderCycles(Object.entries(files).map(([path, text]) => parseSource(path, text, new Set())));
  const ring = {
    'outside/x.ts': "import '../a/y';",
    'a/x.ts': "const load = () => require('../b/y');",
    'b/x.ts': "import type { Y } from '../c/y';",
    'c/x.test.ts': "import '../a/y';",
  };
  t.same(cycles(ring), ['a/x.ts:1 -> b/x.ts:1 -> c/x.test.ts:1 -> a']);
  const simulator = { 'cluster-test/sim.ts': "import '../a/y';" };
  t.same(cycles({ ...simulator, 'a/x.test.ts': "import '../cluster-test/sim';" }), []);
  t.equal(cycles({ ...simulator, 'a/x.ts': "import '../cluster-test/sim';" }).length, 1);
  t.end();
});

t.test('the folders below cli/ do not parse arguments, print or exit', (t) => {
  const forbidden = /'commander'|\bconsole\.\w+|\bprocess\.(argv|std(out|err)|exit)|\bfd: [12]\b/g;
  const complaints = sources
    // In a worker thread, exiting ends only the thread.
    .filter(
      (file) =>
        /^(setup|backup|runtime|admin|supervisor|ui\/server|testing(?!\/(thread|worker)))\//.test(
          file.path,
        ) && !file.isTest,
    )
    .flatMap(({ path, text }) => (text.match(forbidden) ?? []).map((use) => `${path}: ${use}`));
  none(t, complaints, 'that belongs in cli/');
  t.end();
});

t.test('layers 0 and 1 are pure: no await, no node: module', (t) => {
  const complaints: string[] = [];
  for (const file of product) {
    if (layerOf(file.path) > 1 || file.path.startsWith('base/async/')) continue;
    for (const { specifier, line } of file.imports) {
      // `node:buffer` only computes, like the global `Buffer`, and so does zlib's checksum.
      if (specifier === 'node:zlib' && file.path === 'base/encoding/crc32.ts') continue;
      if (specifier.startsWith('node:') && specifier !== 'node:buffer')
        complaints.push(`${file.path}:${String(line)} ${specifier}`);
    }
    const visit = (node: ts.Node): void => {
      if (ts.isAwaitExpression(node) || (ts.isForOfStatement(node) && node.awaitModifier)) {
        complaints.push(`${file.path}:${String(lineOf(file, node))} awaits`);
      }
      ts.forEachChild(node, visit);
    };
    visit(file.ast);
  }
  none(t, complaints, 'pure layers');
  t.end();
});

t.test('every file says what it is for', (t) => {
  const complaints = product.filter(({ text }) => !text.startsWith('/**')).map(({ path }) => path);
  none(t, complaints, 'a file begins with its purpose');
  t.end();
});

t.test('no long lines, generic file names or leftovers', (t) => {
  const complaints: string[] = [];
  const namesForNothing = /(^|\/)(src|packages|lib|utils?|common|helpers?|types)(\/|\.ts$)/;
  const leftOver = new RegExp(`\\b(${['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X'].join('|')})\\b`);
  for (const file of sources) {
    // The one exception: `types.ts` is the conventional name for Raft's core types.
    if (namesForNothing.test(file.path) && file.path !== 'raft/core/types.ts') {
      complaints.push(`${file.path} is a name for nothing`);
    }
    for (const [index, line] of file.text.split('\n').entries()) {
      const where = `${file.path}:${String(index + 1)}`;
      const isData = /https?:\/\/|['"`].{60,}['"`]/.test(line) || file.path.endsWith('.test.ts');
      if (line.length > 100 && !isData && !line.startsWith('import '))
        complaints.push(`${where} has ${String(line.length)} columns`);
      if (leftOver.test(line) && !/issue \d+/.test(line)) complaints.push(`${where} left over`);
      if (/@ts-(ignore|nocheck)/.test(line) && !file.path.startsWith('tools/tidy')) {
        complaints.push(`${where} switches the compiler off`);
      }
    }
  }
  none(t, complaints, 'house style');
  t.end();
});

t.test('comments, test titles and names use standard terms', (t) => {
  none(t, sources.flatMap(wordingComplaints), 'no paraphrase or dead citation');
  const text =
    "// Whoever asks.\nconst isNobodyHeard = 1; // anew\nt.test('for nobody', () => 'nobody');";
  t.same(wordingComplaints(parseSource('a.ts', text, new Set())), [
    'a.ts:1 says "Whoever": name the actor',
    'a.ts:2 says "anew": say "again"',
    'a.ts:2 says "Nobody": name the actor',
    'a.ts:3 says "nobody": name the actor',
  ]);
  t.end();
});

t.test('a doc comment opens with its subject', (t) => {
  none(t, sources.flatMap(openingComplaints), 'no opening pronoun');
  const text = '/** Items. */\n/**\n * Its size.\n */\n/** This member. */';
  t.same(openingComplaints(parseSource('a.ts', text, new Set())), [
    'a.ts:2 opens with "Its": name the subject',
  ]);
  t.end();
});

t.test('no file is dead: every product file is reachable from an entry', (t) => {
  const entries = [
    'bin/keelson.ts',
    'raft/index.ts',
    'store/index.ts',
    'apiserver/index.ts',
    'ui/page/main.tsx',
  ];
  const reached = new Set<string>();
  const visit = (path: string): void => {
    if (reached.has(path)) return;
    reached.add(path);
    for (const { target } of byPath.get(path)?.imports ?? []) {
      if (target !== undefined && byPath.has(target)) visit(target);
    }
  };
  const used = sources.filter((f) => f.isTest || layerOf(f.path) === 9).map((f) => f.path);
  for (const entry of [...entries, ...used]) visit(entry);
  none(
    t,
    product.filter((file) => !reached.has(file.path)).map((file) => file.path),
    'nothing is unused',
  );
  t.end();
});

t.test('the lock file names no host, so that it installs from any registry', (t) => {
  const lock = readFileSync(join(root, 'package-lock.json'), 'utf8');
  t.notMatch(lock, /"resolved": "http/);
  t.end();
});

function lineOf(file: SourceFile, node: ts.Node): number {
  return file.ast.getLineAndCharacterOfPosition(node.getStart(file.ast)).line + 1;
}
