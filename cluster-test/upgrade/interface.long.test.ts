/** Every export, command and flag of the last release still exists. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../../base/node/package-info';
import { KEELSON } from '../launch/process-cluster';
import { outputOf } from './command';
import { LAST_RELEASE, releasedCommand, releaseFolder } from './release';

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

/** The exported types with their properties. */
function exportedTypes(root: string, entry: string) {
  const built = createRequire(join(root, 'package.json')).resolve(entry);
  const index = join(root, relative(realpathSync(join(root, 'dist')), built)).replace(/js$/, 'ts');
  const program = ts.createProgram([index], { module: ts.ModuleKind.NodeNext, types: [] });
  const checker = program.getTypeChecker();
  const source = checker.getSymbolAtLocation(program.getSourceFile(index)!)!;
  return checker
    .getExportsOfModule(source)
    .map((symbol) => ({
      symbol,
      target: symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
    }))
    .flatMap(({ symbol, target }) => {
      const properties = checker.getDeclaredTypeOfSymbol(target).getProperties();
      const visible = properties.filter(({ name }) => !/^(#|__)/.test(name));
      return [symbol.name, ...visible.map(({ name }) => `${symbol.name}.${name}`)];
    });
}

/** Each command and flag that the help pages list: `kv put`, `kv put --lease`. */
async function commandLines(command: string, path: string[] = []): Promise<string[]> {
  const help = await outputOf(command, ...path, '--help');
  const flags = help.match(/(?<=^ {2}(-\w, )?)--?\w[\w-]*/gm) ?? [];
  const lines = flags.map((flag) => [...path, flag].join(' '));
  const sections = help.match(/^[\w ]*commands:\n( .*\n)+/gim) ?? [];
  for (const name of sections.join('').match(/(?<=^ {2})(?!help)\w[\w-]*/gm) ?? []) {
    lines.push(...(await commandLines(command, [...path, name])));
  }
  return lines;
}

for (const entry of ENTRIES) {
  t.test(`${entry} exports all that it did`, (t) => {
    const values = exportedValues(releaseFolder(LAST_RELEASE), entry);
    const types = exportedTypes(releaseFolder(LAST_RELEASE), entry);
    t.ok(values.length > 1 && types.length > 10, `${values.length} values, ${types.length} types`);
    t.strictSame(missing(values, exportedValues(packageRoot(), entry)), []);
    t.strictSame(missing(types, exportedTypes(packageRoot(), entry)), []);
    t.end();
  });
}

t.test('the command line has all commands and flags that it had', async (t) => {
  const released = await commandLines(releasedCommand(LAST_RELEASE));
  t.ok(released.includes('kv put --lease'), `${released.length} flags`);
  t.strictSame(missing(released, await commandLines(KEELSON)), []);
});
