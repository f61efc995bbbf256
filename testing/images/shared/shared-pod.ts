/** The `shared` level: a container is an ordinary process, with this machine's paths and ports. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { assert } from '../../../base/assert';
import { ReplicaRunningError } from '../../../workloads';
import { startCommand } from '../../command/start-command';
import { environmentOf, homeOf, type Caller } from '../environment';
import type { Container, PodLevel, PodSetting, Started } from '../level';
import { createBelow, isWithin } from '../paths';
import { MountPaths } from './mount-paths';
import { checkPortIsFree, connectToOwn, inUse } from './ports';

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Variables that would make clients look for the token at its true path. */
const IN_CLUSTER = /^KUBERNETES_SERVICE_(HOST|PORT)$/;

/** The Pods of one server. */
export class SharedHost {
  readonly #caller: Caller;
  /** The Pod that holds each replicated container and each port, from before its process starts. */
  readonly #claims = new Map<string | number, PodSetting>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  readonly openPod = (pod: PodSetting): PodLevel => ({
    start: (container) => this.#start(pod, container),
    apiAddress: () => Promise.resolve(pod.apiAddress()),
    connect: (port) => connectToOwn(port, pod.processIds),
    close: () => Promise.resolve(),
  });

  async #start(pod: PodSetting, container: Container): Promise<Started> {
    const { ports, release } = this.#claim(pod, container);
    try {
      for (const port of ports) await checkPortIsFree(port);
      return { ...(await this.#spawn(pod, container)), release };
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Returns the ports that no other container of the Pod has claimed. */
  #claim(pod: PodSetting, container: Container): { ports: number[]; release: () => void } {
    const { namespace, replicaOf } = pod.identity;
    const replica = replicaOf === undefined ? [] : [`${namespace}/${replicaOf}/${container.name}`];
    const keys = [...new Set([...replica, ...container.ports])].filter(
      (key) => this.#claims.get(key) !== pod,
    );
    for (const key of keys) {
      const holder = this.#claims.get(key)?.identity;
      if (holder === undefined) continue;
      if (typeof key === 'number') throw inUse(key);
      const message = `Without bubblewrap only one replica runs, which is ${holder.name}.`;
      throw new ReplicaRunningError(message, holder);
    }
    for (const key of keys) this.#claims.set(key, pod);
    return {
      ports: keys.filter((key) => typeof key === 'number'),
      release: () => keys.forEach((key) => this.#claims.delete(key)),
    };
  }

  async #spawn(pod: PodSetting, container: Container): Promise<Started> {
    const { folder, origin, mounts, workingDir = '' } = container;
    assert(origin.kind === 'mapped', 'no image is loaded at this level');
    const { mapping } = origin;
    const root = createBelow(folder, 'root', 'folder');
    const paths = new MountPaths(root, mounts);
    // Few programs write this file, so it needs no warning.
    paths.rewrite(container.terminationMessagePath ?? '');
    const hasToken = mounts.some(({ target }) => target === SERVICE_ACCOUNT);
    const kubeconfig = join(folder, 'kubeconfig');
    writeFileSync(
      kubeconfig,
      kubeconfigOf(pod, hasToken ? paths.folder(SERVICE_ACCOUNT) : undefined),
    );
    const own = Object.entries(container.env)
      .filter(([name, value]) => !IN_CLUSTER.test(name) && `${name}=${value}` !== 'KUBECONFIG=')
      .map(([name, value]): [string, string] => [name, paths.rewrite(value)]);
    const env = environmentOf(this.#caller, {
      KUBECONFIG: kubeconfig,
      ...Object.fromEntries(own),
      // The Pod's value, such as /root, may be the caller's home on this machine.
      HOME: paths.folder(homeOf(container.env)),
      // controller-runtime looks for its webhook certificate below this folder.
      TMPDIR: paths.folder(resolve('/', container.env['TMPDIR'] || '/tmp')),
    });
    // A path of the caller's stays, even below a mount such as /tmp.
    const words = mapping.words.map((word) =>
      mapping.paths.some((path) => word.endsWith(path)) ? word : paths.rewrite(word),
    );
    words.push(...container.args.map((each) => paths.rewrite(each)));
    const command = await startCommand(words, {
      env,
      cwd: paths.folder(resolve('/', workingDir)),
      temporaryDirectory: pod.serverFolder,
      outputPath: join(folder, 'output'),
      encoding: 'latin1',
      onOutput: (output) => container.onOutput(Buffer.from(output, 'latin1')),
    });
    const warnings = [...warningsOf(paths, words), ...addressWarnings(pod, container)];
    return { command, pid: command.pid, warnings };
  }
}

/** Without a token there is still a file, or clients would fall back to the caller's cluster. */
function kubeconfigOf(pod: PodSetting, account: string | undefined): string {
  const name = 'keelson';
  const [authority, token] = ['ca.crt', 'token'].map((file) => account && join(account, file));
  const server = `https://${pod.apiAddress()}`;
  const context = { cluster: name, user: name, namespace: pod.identity.namespace };
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': name,
    clusters: [{ name, cluster: { server, 'certificate-authority': authority } }],
    contexts: [{ name, context }],
    // The JavaScript client reads the second spelling.
    users: [{ name, user: { tokenFile: token, 'token-file': token } }],
  });
}

function addressWarnings({ identity: { ip } }: PodSetting, { args, env }: Container): string[] {
  const addresses = [...args, ...Object.values(env)].join(' ').match(/[\d.]+(?=]?:\d)/g);
  if (addresses?.some((each) => each === ip) !== true) return [];
  return [
    `Without bubblewrap, the process cannot listen on the Pod's address ${ip}. Let it listen on ` +
      'all interfaces.',
  ];
}

function warningsOf(paths: MountPaths, args: readonly string[]): readonly string[] {
  const warnings = paths
    .unreached()
    .map((path) =>
      isWithin(path, '/tmp')
        ? `Without bubblewrap, the mount at ${path} is below $TMPDIR. If the process ignores ` +
          'that variable, pass the path in an argument or a variable, where keelson rewrites it.'
        : `Without bubblewrap, the process cannot find the mount at ${path}. If it needs the ` +
          'files, pass that path in an argument or a variable, where keelson rewrites it.',
    );
  const isElecting = args.some((each) => /^--?(enable-)?leader-elect(ion)?(=true)?$/.test(each));
  if (isElecting && !args.some((each) => /^--?leader-elect.*namespace/.test(each))) {
    warnings.push(
      `Without bubblewrap, the process cannot read ${SERVICE_ACCOUNT}/namespace. If its leader ` +
        'election fails, give it the namespace or turn it off.',
    );
  }
  return warnings;
}
