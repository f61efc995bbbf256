/** Every export, command and flag of the release still exists. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import * as ts from 'typescript';
import { packageRoot } from '../../base/node/package-info';
import { KEELSON } from '../process/process-cluster';
import { outputOf } from './command';
import { releasedCommand, releaseFolder } from './release';

const ENTRIES = { keelson: 'apiserver', 'keelson/raft': 'raft', 'keelson/store': 'store' };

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
function exportedTypes(root: string, folder: string) {
  const index = join(root, folder, 'index.ts');
  const program = ts.createProgram([index], { module: ts.ModuleKind.NodeNext, types: [] });
  const checker = program.getTypeChecker();
  const entry = checker.getSymbolAtLocation(program.getSourceFile(index)!)!;
  return checker.getExportsOfModule(entry).flatMap((symbol) => {
    const properties = checker.getDeclaredTypeOfSymbol(symbol).getProperties();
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

for (const [entry, folder] of Object.entries(ENTRIES)) {
  t.test(`${entry} exports all that it did`, (t) => {
    const values = exportedValues(releaseFolder(), entry);
    const types = exportedTypes(releaseFolder(), folder);
    t.ok(values.length > 10 && types.length > 10, `${values.length} values, ${types.length} types`);
    t.strictSame(missing(values, exportedValues(packageRoot(), entry)), []);
    t.strictSame(missing(types, exportedTypes(packageRoot(), folder)), []);
    t.end();
  });
}

t.test('the command line has all commands and flags that it had', async (t) => {
  const released = await commandLines(releasedCommand());
  t.ok(released.includes('kv put --lease'), `${released.length} flags`);
  t.strictSame(missing(released, await commandLines(KEELSON)), []);
});
