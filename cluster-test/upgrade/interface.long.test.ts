/** Every export, command and flag of the last release still exists. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import type { Command } from 'commander';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../../base/node/package-info';
import { KEELSON } from '../launch/process-cluster';
import { outputOf } from './command';
import { LAST_RELEASE, releasedCommand, releaseFolder, whyUnavailable } from './release';

const ENTRIES = ['keelson', 'keelson/raft', 'keelson/store', 'keelson/testing'];

const missing = (before: string[], now: string[]) => before.filter((name) => !now.includes(name));

/** The exported values with their members: `Wal`, `Wal.open`, `Wal.append`. */
function exportedValues(root: string, entry: string) {
  const exports = createRequire(join(root, 'package.json'))(entry) as Record<string, unknown>;
  return Object.entries(exports).flatMap(([name, value]) => {
    const owner = Object(value) as { prototype?: object };
    const members = [owner, owner.prototype ?? {}].flatMap(Object.getOwnPropertyNames);
    return [name, ...members.map((member) => `${name}.${member}`)];
  });
}

function sourceOf(root: string, entry: string) {
  const built = createRequire(join(root, 'package.json')).resolve(entry);
  return join(root, relative(realpathSync(join(root, 'dist')), built)).replace(/js$/, 'ts');
}

/** By package root. The entries share most of their sources. */
const programs = new Map<string, ts.Program>();

/** The exports of an entry's source, each with the symbol that it stands for. */
function declaredExports(root: string, entry: string) {
  const sources = ENTRIES.map((each) => sourceOf(root, each));
  const program =
    programs.get(root) ?? ts.createProgram(sources, { module: ts.ModuleKind.NodeNext, types: [] });
  programs.set(root, program);
  const checker = program.getTypeChecker();
  const source = checker.getSymbolAtLocation(program.getSourceFile(sourceOf(root, entry))!)!;
  const declared = checker.getExportsOfModule(source).map((symbol) => ({
    symbol,
    target: symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
  }));
  return { checker, declared };
}

/** The exported types with their properties. */
function exportedTypes(root: string, entry: string) {
  const { checker, declared } = declaredExports(root, entry);
  return declared.flatMap(({ symbol, target }) => {
    const properties = checker.getDeclaredTypeOfSymbol(target).getProperties();
    const visible = properties.filter(({ name }) => !/^(#|__)/.test(name));
    return [symbol.name, ...visible.map(({ name }) => `${symbol.name}.${name}`)];
  });
}

/** Each command and flag that the help pages list: `kv put`, `kv put --lease`. */
function commandLines(command: Command, path: string[] = []): string[] {
  const help = command.createHelp();
  const flags = help
    .visibleOptions(command)
    .flatMap(({ short, long }) => [short ?? [], long ?? []].flat());
  return [
    ...flags.map((flag) => [...path, flag].join(' ')),
    ...help.visibleCommands(command).flatMap((each) => commandLines(each, [...path, each.name()])),
  ];
}

function programOf(root: string): Command {
  const load = createRequire(join(root, 'package.json'));
  return (load('./dist/cli/program') as { buildProgram: () => Command }).buildProgram();
}

const skip = whyUnavailable(LAST_RELEASE);

for (const entry of ENTRIES) {
  t.test(`${entry} exports all that it did`, { skip }, (t) => {
    const values = exportedValues(releaseFolder(LAST_RELEASE), entry);
    const types = exportedTypes(releaseFolder(LAST_RELEASE), entry);
    t.ok(values.length > 1 && types.length > 10, `${values.length} values, ${types.length} types`);
    t.strictSame(missing(values, exportedValues(packageRoot(), entry)), []);
    t.strictSame(missing(types, exportedTypes(packageRoot(), entry)), []);
    t.end();
  });
}

for (const entry of ENTRIES) {
  t.test(`${entry} declares only values that exist`, (t) => {
    const { Function, Variable, Class } = ts.SymbolFlags;
    // A class that is exported with `type` names its instances.
    const isValue = (symbol: ts.Symbol, { flags }: ts.Symbol) =>
      (flags & (Function | Variable)) !== 0 ||
      ((flags & Class) !== 0 && !symbol.declarations?.some(ts.isTypeOnlyExportDeclaration));
    const values = declaredExports(packageRoot(), entry)
      .declared.filter(({ symbol, target }) => isValue(symbol, target))
      .map(({ symbol }) => symbol.name);
    t.ok(values.length > 1);
    t.strictSame(missing(values, exportedValues(packageRoot(), entry)), []);
    t.end();
  });
}

t.test('the command line has all commands and flags that it had', { skip }, (t) => {
  const released = commandLines(programOf(releaseFolder(LAST_RELEASE)));
  t.ok(released.includes('kv put --lease'), `${released.length} flags`);
  t.strictSame(missing(released, commandLines(programOf(packageRoot()))), []);
  t.end();
});

t.test('so has keelson etcd, which parses its own flags', { skip }, async (t) => {
  const flagsOf = async (command: string): Promise<string[]> =>
    (await outputOf(command, 'etcd', '--help')).match(/(?<=^ {2})--[\w-]+/gm) ?? [];
  const released = await flagsOf(releasedCommand(LAST_RELEASE));
  t.ok(released.includes('--data-dir'), `${released.length} flags`);
  t.strictSame(missing(released, await flagsOf(KEELSON)), []);
});
