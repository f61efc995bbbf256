/** Compiles the C libraries that the harness preloads into a cluster's processes. */
import { execFile, execFileSync } from 'node:child_process';
import { promisify } from 'node:util';
import { findProgram } from '../../../base/node/process/find-program';

/** Why nothing can be compiled here, as far as that is known without trying. */
export function compilerObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  const compiler = findProgram('cc', process.env['PATH']);
  return compiler === undefined ? 'it needs a C compiler, as `cc` on PATH' : undefined;
}

/** Compiles `source` to a shared library at `path`. Returns why it cannot, or undefined. */
export function compileShared(source: string, path: string): string | undefined {
  const obstacle = compilerObstacle();
  if (obstacle !== undefined) return obstacle;
  try {
    execFileSync('cc', argsFor(path), { input: source, stdio: 'pipe' });
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

/** Like {@link compileShared}, for a thread that must not block. */
export async function compileBeside(source: string, path: string): Promise<string | undefined> {
  const obstacle = compilerObstacle();
  if (obstacle !== undefined) return obstacle;
  const compiling = promisify(execFile)('cc', argsFor(path));
  // A compiler that exits before it has read the source says why.
  compiling.child.stdin?.on('error', () => undefined).end(source);
  return compiling.then(() => undefined, reasonOf);
}

function argsFor(path: string): readonly string[] {
  return ['-O1', '-shared', '-fPIC', '-o', path, '-x', 'c', '-', '-ldl', '-lrt'];
}

function reasonOf(error: unknown): string {
  const lines = (error as Error).message.split('\n');
  const reason = lines.find((line) => line.includes('error')) ?? lines[0] ?? '';
  return `cannot compile the C library: ${reason}`;
}
