/** What a cluster's server gets from the command that creates it, which it outlives. Pure. */
import { resolve } from 'node:path';
import { CREDENTIAL_VARIABLES } from '../images/environment';

const KEPT = [
  /^(PATH|HOME|LANG|LC_ALL|TZ|KEELSON_\w+)$/,
  // Node.js may need these to start, to find keelson's packages, and to trust a webhook.
  /^NODE_(OPTIONS|PATH|EXTRA_CA_CERTS|V8_COVERAGE)$/,
  /^((DY)?LD_LIBRARY_PATH|OPENSSL_\w+|SSL_CERT_(FILE|DIR))$/,
  // By these, GitHub's runner and Jenkins find the processes that a job has left.
  /^(RUNNER_TRACKING_ID|BUILD_ID|(JENKINS|HUDSON)_\w*COOKIE)$/,
];
const FOLDERS = ['TMPDIR', 'XDG_CACHE_HOME', 'XDG_STATE_HOME'];
const PRELOAD = /(^|\s)(-r|--require|--import|--(experimental-)?loader)\b/;

/**
 * The server's folder and variables, which include the paths that it must hide from Pods. It keeps
 * those of its caller for a tool that pulls or a module that Node.js preloads: their needs are
 * unknown.
 */
export function serverEnvironment(
  caller: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
  pulls: boolean,
): typeof caller {
  const { cwd, env } = caller;
  if (pulls || PRELOAD.test(env['NODE_OPTIONS'] ?? '')) return caller;
  const entries = Object.entries(env).flatMap(([name, value = '']): [string, string][] => {
    if (FOLDERS.includes(name)) return value === '' ? [] : [[name, resolve(cwd, value)]];
    const isKept = CREDENTIAL_VARIABLES.includes(name) || KEPT.some((each) => each.test(name));
    return isKept ? [[name, value]] : [];
  });
  return { cwd: '/', env: Object.fromEntries(entries) };
}
