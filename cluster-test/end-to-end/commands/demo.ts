/** Runs `keelson demo` without a terminal, for tests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { eventually } from '../../launch/process-cluster';

/** Runs the demo until a killed leader is replaced; resolves with its output and exit code. */
export async function watchDemo(
  command: string,
): Promise<{ readonly shown: string; readonly exitCode: unknown }> {
  const demo = spawn(process.execPath, [command, 'demo'], { stdio: ['ignore', 'pipe', 'inherit'] });
  let shown = '';
  demo.stdout.on('data', (chunk: Buffer) => (shown += chunk.toString()));
  const ended = once(demo, 'exit');
  try {
    const news = /replica-\d leads, in term \d+\n[^]*is killed\n[^]*replica-\d leads, in term/;
    await eventually('another replica leads', () => (news.test(shown) ? true : undefined), 60_000);
  } finally {
    demo.kill('SIGINT');
  }
  const [exitCode] = (await ended) as [unknown];
  return { shown, exitCode };
}
