/** Waits for API servers after a repair. */
import { Agent } from 'node:https';
import { RealClock } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import type { TlsCredentials } from '../../client/api-access';
import { fetchThrough } from '../../client/fetch';
import type { ApiInfo } from './launch';

const PROBE_TIMEOUT_MS = 5_000;
const READY_POLL_MS = 50;

/** Gives each server `timeoutMs` to pass its readiness checks. */
export async function whenApiReady({ servers, admin }: ApiInfo, timeoutMs: number): Promise<void> {
  const clock = new RealClock();
  for (const { url } of servers) {
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      const problem = await readinessProblem(url, admin);
      if (problem === undefined) break;
      if (clock.monotonicMs() >= deadlineMs) {
        throw new Error(`${url} is not ready ${timeoutMs} ms after heal(): ${problem}`);
      }
      await delay(clock, READY_POLL_MS);
    }
  }
}

/** Why the server is not ready, or undefined if it is. */
async function readinessProblem(url: string, tls: TlsCredentials): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    const response = await fetchThrough(new Agent(tls), new URL('/readyz', url), { signal });
    const checks = await response.text();
    return response.ok ? undefined : checks;
  } catch (error) {
    return String(error);
  }
}
