/** Runs one story on a test server and on a durable one, and compares what each ends with. */
import t from 'tap';
import type { ApiServerOptions } from '../api-server';
import { startTestApi, type TestApi, type TestBody } from './test-api';

/** What kube-apiserver, by default 1.34, ends with, and a durable server if that is kinder. */
interface Verdicts {
  readonly kubernetes: unknown;
  readonly durable?: unknown;
  readonly options?: Partial<ApiServerOptions>;
}

/** Adds a test of a story. */
export function verdicts(
  name: string,
  { kubernetes, durable = kubernetes, options }: Verdicts,
  story: (api: TestApi) => Promise<unknown>,
): void {
  void t.test(name, async (t) => {
    const start = (failAsKubernetes: boolean): Promise<TestApi> =>
      startTestApi(t, { kubernetesVersion: '1.34', ...options, failAsKubernetes });
    t.strictSame(await story(await start(true)), kubernetes, 'a test server');
    t.strictSame(await story(await start(false)), durable, 'a durable server');
  });
}

/** An object with the name `a`, which the stories use for every kind. */
export function named(metadata: TestBody = {}, rest: TestBody = {}): TestBody {
  return { metadata: { name: 'a', ...metadata }, ...rest };
}
