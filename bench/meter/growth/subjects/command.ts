/** Runs a command of keelson, and adds its CPU time and memory to a subject's. */
import { run } from '../../../../cluster-test/launch/kubectl';
import type { Cost } from '../costs';

const REPORT_USAGE = `import { isMainThread } from 'node:worker_threads';
  const report = () => console.error(JSON.stringify(process.resourceUsage()));
  if (isMainThread) process.on('exit', report);`;

/** Resolves with its output, and rejects if it fails. */
export async function runCommand(
  command: string,
  args: readonly string[],
  cost: Cost,
): Promise<string> {
  const preload = `--import=data:text/javascript,${encodeURIComponent(REPORT_USAGE)}`;
  const all = [preload, command, ...args];
  const { stdout, stderr, exitCode } = await run(process.execPath, all, { ms: 0 });
  if (exitCode !== 0) throw new Error(`keelson ${args.join(' ')} failed: ${stderr}`);
  cost.addEnded(JSON.parse(stderr.slice(stderr.lastIndexOf('{'))) as NodeJS.ResourceUsage);
  return stdout;
}
