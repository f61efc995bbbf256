/** Runs a story on a server, and compares what it ends with to kube-apiserver's verdict. */
import t from 'tap';
import type { ApiServerOptions } from '../api-server';
import { startTestApi, type TestApi, type TestBody } from './test-api';

interface Verdicts {
  /** What kube-apiserver, by default 1.34, ends with. */
  readonly kubernetes: unknown;
  /** What keelson ends with, if apiserver/DETAILS.md lists a difference. */
  readonly keelson?: unknown;
  readonly options?: Partial<ApiServerOptions>;
}

/** Adds a test of a story. */
export function verdicts(
  name: string,
  { kubernetes, keelson = kubernetes, options }: Verdicts,
  story: (api: TestApi) => Promise<unknown>,
): void {
  void t.test(name, async (t) => {
    const api = await startTestApi(t, { kubernetesVersion: '1.34', ...options });
    t.strictSame(await story(api), keelson);
  });
}

/** An object with the name `a`, which the stories use for every kind. */
export function named(metadata: TestBody = {}, rest: TestBody = {}): TestBody {
  return { metadata: { name: 'a', ...metadata }, ...rest };
}
