/** One readiness probe of an API server. */
import { Agent } from 'node:https';
import type { TlsCredentials } from '../client/api-access';
import { fetchThrough } from '../client/fetch';

const PROBE_TIMEOUT_MS = 5_000;

/** Why the server is not ready, or undefined if it is. */
export async function readinessProblem(
  url: string,
  tls: TlsCredentials,
): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    const response = await fetchThrough(new Agent(tls), new URL('/readyz', url), { signal });
    const checks = await response.text();
    return response.ok ? undefined : checks;
  } catch (error) {
    return String(error);
  }
}
