/** The project's own sources as data: imports, exports, comments, for the tidy test. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import * as ts from 'typescript';

/** One import of a file. */
export interface ImportOf {
  /** As written: `../core/types`, `node:fs`, `ws`. */
  readonly specifier: string;
  /** The project file that it resolves to; undefined for packages and `node:`. */
  readonly target: string | undefined;
  readonly line: number;
}

/** One parsed source file. */
export interface SourceFile {
  /** Relative to the project's root, with `/` as the separator. */
  readonly path: string;
  readonly text: string;
  readonly ast: ts.SourceFile;
  readonly imports: readonly ImportOf[];
  readonly isTest: boolean;
}

/** The folders that hold the project's code. */
export const CODE_FOLDERS = [
  'base',
  'raft',
  'store',
  'apiserver',
  'workloads',
  'cluster-test',
  'bin',
  'cli',
  'setup',
  'backup',
  'runtime',
  'admin',
  'supervisor',
  'testing',
  'ui',
  'bench',
  'tools',
] as const;

/** The path of every TypeScript file of the project. */
export function sourcePaths(root: string): readonly string[] {
  const patterns = CODE_FOLDERS.map((folder) => `${folder}/**/*.{ts,tsx}`);
  const paths = globSync(patterns, { cwd: root, exclude: ['**/generated'] });
  return paths.map((path) => path.replaceAll('\\', '/')).sort();
}

/** Reads and parses every TypeScript file of the project. */
export function readSources(root: string): readonly SourceFile[] {
  const paths = sourcePaths(root);
  const known = new Set(paths);
  return paths.map((path) => parseSource(path, readFileSync(join(root, path), 'utf8'), known));
}

/** Parses one file, resolving its imports against the `known` paths. */
export function parseSource(path: string, text: string, known: Set<string>): SourceFile {
  // No rule needs the nodes of doc comments or a node's parent, and both take time to build.
  const ast = ts.createSourceFile(path, text, {
    languageVersion: ts.ScriptTarget.ES2022,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  });
  return { path, text, ast, imports: importsOf(ast, path, known), isTest: isTestPath(path) };
}

/** Tests, and what exists for tests only: exported suites, fixtures, in-memory doubles. */
export function isTestPath(path: string): boolean {
  return (
    path.endsWith('.test.ts') ||
    /\/test-support(\/|\.ts$)/.test(path) ||
    /(^|[/-])conformance(\.ts$|\/)/.test(path)
  );
}

/**
 * Uses the trees that other rules need anyway. dependency-cruiser would parse every file again and
 * names no lines, and TypeScript's `preProcessFile` misses `export * as`.
 */
function importsOf(ast: ts.SourceFile, path: string, known: Set<string>): readonly ImportOf[] {
  const found: ImportOf[] = [];
  const add = (node: ts.Node, specifier: string): void => {
    const line = ast.getLineAndCharacterOfPosition(node.getStart(ast)).line + 1;
    found.push({ specifier, target: resolve(path, specifier, known), line });
  };
  // Each use of `ts.` runs two getters, and there are millions of nodes.
  const { forEachChild, isCallExpression, isImportTypeNode } = ts;
  const { isImportDeclaration, isExportDeclaration } = ts;
  const visit = (node: ts.Node): void => {
    if ((isImportDeclaration(node) || isExportDeclaration(node)) && node.moduleSpecifier) {
      if (ts.isStringLiteral(node.moduleSpecifier)) add(node, node.moduleSpecifier.text);
    } else if (isCallExpression(node) && isModuleLoader(node.expression)) {
      const [argument] = node.arguments;
      if (argument !== undefined && ts.isStringLiteral(argument)) add(node, argument.text);
    } else if (isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      const { literal } = node.argument;
      if (ts.isStringLiteral(literal)) add(node, literal.text);
    }
    forEachChild(node, visit);
  };
  visit(ast);
  return found;
}

function isModuleLoader(callee: ts.Expression): boolean {
  return (
    callee.kind === ts.SyntaxKind.ImportKeyword ||
    (ts.isIdentifier(callee) && callee.text === 'require')
  );
}

function resolve(from: string, specifier: string, known: Set<string>): string | undefined {
  if (!specifier.startsWith('.')) return undefined;
  const base = normalize(join(dirname(from), specifier)).replaceAll('\\', '/');
  const candidates = [`${base}.ts`, `${base}.tsx`, `${base}/index.ts`, base];
  return candidates.find((path) => known.has(path)) ?? base;
}
