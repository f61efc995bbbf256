/** Runs the credential plugin of a kubeconfig's `exec` user (client.authentication.k8s.io). */
import { basename, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { spawnSync } from '../../base/node/process/child-process';
import { findProgram } from '../../base/node/process/find-program';
import type { JsonObject } from '../../apiserver/machinery/object';
import { parseSection, type Section } from './section';

/** A token, a client certificate with its key as PEM, or both. */
export interface Credentials {
  readonly token: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

/** What a plugin needs besides its own section. */
export interface PluginContext {
  /** The folder of the kubeconfig. */
  readonly directory: string;
  /** Passed to a plugin with `provideClusterInfo`. */
  readonly clusterInfo: JsonObject;
}

interface Invocation {
  readonly apiVersion: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly isInteractive: boolean;
  readonly installHint: string;
}

interface Issued {
  readonly credentials: Credentials;
  readonly expiresMs: number;
}

const V1 = 'client.authentication.k8s.io/v1';
const V1BETA1 = `${V1}beta1`;

/** `keelson ui` reads the kubeconfig after every failed request, which must not repeat a login. */
const REUSE_MS = 60_000;
const issued = new Map<string, Issued>();

/** Runs the plugin, unless it has just run. Its standard error goes to the user. */
export function execCredentials(exec: Section, context: PluginContext): Credentials {
  const invocation = invocationOf(exec, context);
  const key = JSON.stringify(invocation);
  const known = issued.get(key);
  if (known !== undefined && Date.now() < known.expiresMs) return known.credentials;
  try {
    const result = readOutput(run(invocation), invocation.apiVersion);
    issued.set(key, result);
    return result.credentials;
  } catch (cause) {
    const message = `the exec plugin ${invocation.command} failed: ${(cause as Error).message}`;
    throw new Error(message, { cause });
  }
}

function invocationOf(exec: Section, { directory, clusterInfo }: PluginContext): Invocation {
  const apiVersion = exec.text('apiVersion');
  const command = exec.text('command');
  if (command === '') throw exec.error('command', 'is required');
  if (apiVersion !== V1 && apiVersion !== V1BETA1) {
    throw exec.error('apiVersion', `must be ${V1} or ${V1BETA1}`);
  }
  const interactive = isInteractive(exec, apiVersion);
  const spec = { interactive, ...(exec.flag('provideClusterInfo') && { cluster: clusterInfo }) };
  const own = exec.sections('env').map((each) => [each.text('name'), each.text('value')] as const);
  return {
    apiVersion,
    command: basename(command) === command ? command : resolve(directory, command),
    args: exec.texts('args'),
    env: {
      ...Object.fromEntries(own),
      KUBERNETES_EXEC_INFO: JSON.stringify({ kind: 'ExecCredential', apiVersion, spec }),
    },
    isInteractive: interactive,
    installHint: exec.text('installHint'),
  };
}

function isInteractive(exec: Section, apiVersion: string): boolean {
  const mode = exec.text('interactiveMode') || (apiVersion === V1BETA1 ? 'IfAvailable' : '');
  if (!['Never', 'IfAvailable', 'Always'].includes(mode)) {
    throw exec.error('interactiveMode', 'must be Never, IfAvailable or Always');
  }
  if (mode === 'Always' && !isatty(0)) {
    throw exec.error('interactiveMode', 'is Always, but standard input is not a terminal');
  }
  return mode !== 'Never' && isatty(0);
}

function run({ command, args, env, isInteractive, installHint }: Invocation): string {
  // client-go searches this process's PATH, and Node.js the plugin's own. A plugin that only its
  // own PATH has still runs, although kubectl would not find it.
  const found = 'PATH' in env ? findProgram(command, process.env['PATH']) : undefined;
  const program = found ?? command;
  const { error, status, signal, stdout } = spawnSync(program, args, {
    env: { ...process.env, ...env },
    stdio: [isInteractive ? 'inherit' : 'ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
  });
  if (error !== undefined) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw isMissing ? new Error(`it is not installed. ${installHint}`.trim()) : error;
  }
  if (status !== 0) throw new Error(`it exited with ${String(status ?? signal)}`);
  return stdout;
}

function readOutput(stdout: string, apiVersion: string): Issued {
  const output = parseSection(stdout);
  if (output.text('apiVersion') !== apiVersion || output.text('kind') !== 'ExecCredential') {
    throw new Error(`its output is not an ExecCredential of ${apiVersion}`);
  }
  const status = output.section('status');
  const [token, cert, key] = ['token', 'clientCertificateData', 'clientKeyData'].map(
    (name) => status.text(name) || undefined,
  );
  if ((cert === undefined) !== (key === undefined)) {
    throw new Error('it returned only one of clientCertificateData and clientKeyData');
  }
  if (token === undefined && cert === undefined) {
    throw new Error('it returned no token or client certificate');
  }
  const expiresMs = Date.parse(status.text('expirationTimestamp')) || Infinity;
  return {
    credentials: { token, cert, key },
    expiresMs: Math.min(expiresMs, Date.now() + REUSE_MS),
  };
}
