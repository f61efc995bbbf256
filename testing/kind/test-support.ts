/** Drives the stand-in for kind in a home folder of its own. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Pod } from '../../apiserver/controllers';
import { linesOf, sendRequest } from '../../base/node/network/http-request';
import { builtPath } from '../../base/node/package-info';
import { findControlTarget } from '../../admin/api/target';
import { readUpFile } from '../../setup/connect/up-file';

export const PODS = '/api/v1/namespaces/default/pods';

/** Runs `keelson kind` with `flags`. The commands take their words as one string. */
export async function installKind(home: string, flags = '', variables: NodeJS.ProcessEnv = {}) {
  const env = { PATH: process.env['PATH'], HOME: home, ...variables };
  const run = (program: string, args: readonly string[], input = '') =>
    new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
      const child = execFile(
        program,
        args.filter(Boolean),
        { env, cwd: home },
        (error, stdout, stderr) => resolve({ code: error?.code ?? 0, stdout, stderr }),
      );
      child.stdin?.end(input);
    });
  const keelson = (words: string) =>
    run(process.execPath, [builtPath('bin/keelson.ts'), ...words.split(' ')]);
  const program = join((await keelson(`kind ${flags}`)).stdout.trim(), 'kind');
  const attempt = (words: string, input?: string) => run(program, words.split(' '), input);
  const kind = async (words: string, input?: string) => {
    const result = await attempt(words, input);
    if (result.code !== 0) throw new Error(`kind ${words}: ${result.stderr}`);
    return result;
  };
  const serverPid = (name: string) =>
    readUpFile(join(home, `.local/state/keelson/kind/kind-${name}/up.json`))?.pid ?? NaN;
  return { keelson, kind, attempt, serverPid };
}

/** A client of the current context in the default kubeconfig. */
export function clientOf(home: string) {
  const { url, tls } = findControlTarget({ dataDir: '', kubeconfig: join(home, '.kube/config') });
  const send = async (path: string, object?: object, method = 'POST') => {
    const post = object && { method, body: JSON.stringify(object) };
    const response = await sendRequest({ ...tls, url: url + path, ...post });
    const body = await text(response);
    if (Number(response.statusCode) >= 300) throw new Error(body);
    return body;
  };
  /** Resolves once the Pod is Ready. */
  const runPod = async (name: string, container: object) => {
    const spec = { containers: [{ name: 'main', ...container }] };
    await send(PODS, { metadata: { name, labels: { name } }, spec });
    const watch = `${url}${PODS}?watch=1&timeoutSeconds=120&labelSelector=name=${name}`;
    let pod: Pod | undefined;
    for await (const line of linesOf(await sendRequest({ ...tls, url: watch }))) {
      pod = (JSON.parse(line) as { object: Pod }).object;
      if (pod.status.containerStatuses?.[0]?.ready === true) return pod;
    }
    throw new Error(`Pod ${name} is not Ready: ${JSON.stringify(pod?.status)}`);
  };
  return { send, runPod };
}
