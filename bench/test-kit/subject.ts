/** The measured process: it stands for a test, and runs each step that its parent names. */
import type { Keelson, TlsCredentials } from '../../testing';

/** What a test does. */
export type Step = 'start' | 'reset' | 'fork' | 'stop';

/** The reply to a step. */
export interface StepResult {
  readonly elapsedMs: number;
  readonly url: string;
  readonly tls: TlsCredentials;
}

const servers: Keelson[] = [];

async function run(step: Step): Promise<Keelson> {
  const [first] = servers;
  if (first === undefined) {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- the import is measured
    const { startKeelson } = require('../../testing') as typeof import('../../testing');
    const started = await startKeelson();
    servers.push(started);
    const response = await started.fetch('/api/v1/namespaces/default');
    if (!response.ok) throw new Error(await response.text());
    return started;
  }
  if (step === 'reset') await first.reset();
  if (step === 'fork') servers.push(await first.fork());
  if (step === 'stop') await Promise.all(servers.map((each) => each.stop()));
  return first;
}

process.on('message', (step: Step) => {
  const beganMs = performance.now();
  // A rejection ends the process, which the parent reports.
  void run(step).then(({ url, tls }) => {
    process.send?.({ elapsedMs: performance.now() - beganMs, url, tls } satisfies StepResult);
  });
});
process.on('disconnect', () => process.exit());
