/** A real registry in a network namespace of its own, so that no tool can reach another. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { quoteForShell } from '../../../base/encoding/shell';
import { findProgram } from '../../../base/node/process/find-program';

export const REGISTRY = 'localhost:5000';

const LOGIN = 'user:password-of-the-test';
/** `LOGIN` with its password hashed by bcrypt. */
const HTPASSWD = 'user:$2b$04$abcdefghijklmnopqrstuuiCLxrMXrqX/R6PGqoMOjmYNI7I5XfIG';
const IS_ROOT = process.getuid?.() === 0;

/** The reason to skip a test that needs these programs, or false. */
export function lacking(...programs: readonly string[]): string | false {
  const missing = programs.find((each) => findProgram(each, process.env['PATH']) === undefined);
  return missing !== undefined && `not on PATH: ${missing}`;
}

/**
 * Starts a registry that also serves as the mirror of docker.io. `tools` are commands that run in
 * its namespace, and the variables of `login` let them in.
 */
export async function startRegistry(folder: string) {
  const config = { version: 0.1, http: { addr: REGISTRY }, log: { level: 'info' } };
  const storage = { filesystem: { rootdirectory: join(folder, 'registry') } };
  const auth = { htpasswd: { realm: 'test', path: join(folder, 'htpasswd') } };
  fs.writeFileSync(join(folder, 'registry.yml'), JSON.stringify({ ...config, storage, auth }));
  fs.writeFileSync(auth.htpasswd.path, HTPASSWD);
  const auths = { [REGISTRY]: { auth: btoa(LOGIN) } };
  fs.writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths }));
  const login = { DOCKER_CONFIG: folder };
  const mirrors = join(folder, 'registries.conf');
  fs.writeFileSync(
    mirrors,
    `[[registry]]\nprefix = "docker.io"\nlocation = "${REGISTRY}/mirror"\ninsecure = true\n`,
  );
  const serve = 'ip link set lo up && exec docker-registry serve registry.yml';
  const server = spawn('unshare', [IS_ROOT ? '-n' : '-rn', 'sh', '-c', serve], { cwd: folder });
  const ended = once(server, 'close');
  server.stdout.resume();
  await new Promise((resolve, reject) => {
    createInterface(server.stderr).on(
      'line',
      (line) => line.includes('listening on') && resolve(line),
    );
    void ended.then(() => reject(new Error('The registry has ended.')));
  });
  const enter = `nsenter -t ${server.pid} -n ${IS_ROOT ? '' : '-U --preserve-credentials'}`;
  const at = (name: string) => quoteForShell(join(folder, name));
  const conf = `--registries-conf ${at('registries.conf')}`;
  const tools = {
    skopeo: `${enter} skopeo ${conf}`,
    buildah: `${enter} buildah ${conf} --root ${at('pulled')} --runroot ${at('run')} --storage-driver vfs`,
    crane: `${enter} crane`,
  };
  const setting = { cwd: folder, env: { ...process.env, ...login } };
  const sh = async (script: string) =>
    (await promisify(execFile)('sh', ['-ec', script], setting)).stdout.trim();
  /** `source` is in skopeo's syntax. Resolves with the digest. */
  const push = (source: string, name: string, flags = '') =>
    sh(`${tools.skopeo} copy -q --dest-tls-verify=false --digestfile digest ${flags} \\
      ${source} docker://${REGISTRY}/${name}; cat digest`);
  const stop = async () => {
    server.kill('SIGKILL');
    await ended;
  };
  const blobs = join(folder, 'registry/docker/registry/v2/blobs');
  return { enter, tools, login, sh, push, stop, blobs };
}
