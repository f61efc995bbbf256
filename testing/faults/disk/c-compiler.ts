/** Compiles the C libraries that the harness preloads into a cluster's processes. */
import { runToEnd, spawnSync } from '../../../base/node/process/child-process';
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
  const { status, stderr, error } = spawnSync('cc', argsFor(path), {
    input: source,
    encoding: 'utf8',
  });
  return status === 0 ? undefined : reasonOf(stderr || (error?.message ?? 'cc has failed'));
}

/** Like {@link compileShared}, for a thread that must not block. */
export async function compileBeside(source: string, path: string): Promise<string | undefined> {
  const obstacle = compilerObstacle();
  if (obstacle !== undefined) return obstacle;
  const { complaint } = await runToEnd('cc', argsFor(path), { input: source });
  return complaint && reasonOf(complaint);
}

function argsFor(path: string): readonly string[] {
  return ['-O1', '-shared', '-fPIC', '-o', path, '-x', 'c', '-', '-ldl', '-lrt'];
}

function reasonOf(complaint: string): string {
  const lines = complaint.split('\n');
  const reason = lines.find((line) => line.includes('error')) ?? lines[0] ?? '';
  return `cannot compile the C library: ${reason}`;
}
