/**
 * Generates `generated/NAME.js` and its types beside each `NAME.proto` in {@link ENTRY_FILES}.
 *
 * The code uses protobufjs's reader and writer directly. The modules that `pbjs` makes expose
 * `Long`, skip known fields of the wrong wire type, and share a process-wide depth limit.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { moduleCode } from './code';
import { moduleDeclarations } from './declarations';
import { loadSchema } from './schema';

/** Each becomes one module, together with the files that it imports. */
const ENTRY_FILES: readonly string[] = [
  'apiserver/schema/openapi-v2.proto',
  'bench/clients/etcd-counts.proto',
  'raft/core/conf-change.proto',
  'raft/transport/raft.proto',
  'backup/etcd/records.proto',
  'store/command/store.proto',
  'store/etcd/proto/etcd.proto',
  'store/replica/maintenance/state-hash.proto',
  'store/wire/codec/kv-wire.proto',
];

/** Writes all modules. The working directory must be the project root. */
export function generateProtobuf(): void {
  for (const entry of ENTRY_FILES) {
    const schema = loadSchema(entry);
    const folder = join(dirname(entry), 'generated');
    const output = join(folder, basename(entry, '.proto'));
    const root = relative(folder, '.');
    const header = `// Generated from ${entry} by \`npm run build\`. Do not edit.`;
    mkdirSync(folder, { recursive: true });
    writeFileSync(`${output}.js`, `${header}\n${moduleCode(schema, root)}\n`);
    writeFileSync(`${output}.d.ts`, `${header}\n${moduleDeclarations(schema, root)}\n`);
  }
}
