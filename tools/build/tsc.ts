/**
 * The native compiler of TypeScript 7. The `typescript` package stays at 6, because ESLint, ts-node
 * and the structure tests need its JavaScript API.
 */
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';

/** The compiler's manifest, which has its version. */
export const TSC_MANIFEST: string = require.resolve('typescript-native/package.json');

/** Compiles the project that `config` describes, and throws the compiler's errors. */
export function runTsc(config: string): void {
  const args = [join(dirname(TSC_MANIFEST), 'bin', 'tsc'), '--project', config];
  const { status, error, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(`tsc failed:\n${stdout}${stderr}`);
}
