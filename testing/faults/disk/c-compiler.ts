/** Compiles the C libraries that the harness preloads into a cluster's processes. */
import { execFileSync } from 'node:child_process';

/** Compiles `source` to a shared library at `path`. Returns why it cannot, or undefined. */
export function compileShared(source: string, path: string): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  const args = ['-O1', '-shared', '-fPIC', '-o', path, '-x', 'c', '-', '-ldl', '-lrt'];
  try {
    execFileSync('cc', args, { input: source, stdio: 'pipe' });
    return undefined;
  } catch (error) {
    const lines = (error as Error).message.split('\n');
    const reason = lines.find((line) => line.includes('error')) ?? lines[0] ?? '';
    return `cannot compile the C library: ${reason}`;
  }
}
