/**
 * The kubeconfig of a cluster: the API authority, the admin's certificate, and where the API
 * servers are. With several there is one context each, and the current one goes through the front
 * port. It is never written over another program's file, and what kubectl has changed in ours, like
 * the namespace of a context, stays.
 */
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { readOptionalFile, writePrivateFile } from './data-directory';
import { CommandError } from '../../base/failure';
import { replaceFile } from '../../base/files/durable';
import { systemCode } from '../../base/node/errors';
import { temporaryOf } from './abandoned-files';
import { renderKubeconfig, type KubeconfigOptions } from './kubeconfig-text';
import { isOwnPath } from './own-directories';

/** A comment, so it is gone once kubectl has written the file. */
const MARK = '# Written by keelson up, which keeps it current. Change it with `kubectl config`.';
const USER = 'keelson-admin';

/** Entries of ours, also of an earlier start that had other API servers or machines. */
const OWN_NAME = /^keelson(-admin|-apiserver-\d+|@[a-z0-9-]+)?$/;

/** The parts of a kubeconfig that kubectl may have changed. It writes null for an empty list. */
interface Kubeconfig {
  readonly 'current-context'?: string;
  readonly clusters?: readonly Cluster[] | null;
  readonly contexts?: readonly Context[] | null;
  readonly users?: readonly Named[] | null;
}

interface Named {
  readonly name: string;
}

interface Cluster extends Named {
  readonly cluster?: { readonly server?: string } | null;
}

interface Context extends Named {
  readonly context?: { readonly user?: string } | null;
}

/** Fails if `path`, which a user chose, is not writable or is a file that keelson did not write. */
export function checkKubeconfigPath(path: string): void {
  const wanted = resolve(path);
  if (wanted === join(homedir(), '.kube', 'config')) {
    throw new CommandError(
      `Will not overwrite your default kubeconfig ${wanted}: choose another file with ` +
        '--kubeconfig.',
    );
  }
  try {
    accessSync(dirname(wanted), constants.W_OK);
  } catch (error) {
    throw new CommandError(`Cannot write the kubeconfig ${wanted}: ${(error as Error).message}`);
  }
  if (!isOurs(readOptionalFile(wanted) ?? MARK)) {
    throw new CommandError(
      `Will not overwrite ${wanted}, which keelson did not write. Move it, or choose another ` +
        'file with --kubeconfig.',
    );
  }
}

/** Writes the file, readable by its owner alone. */
export function writeKubeconfig(path: string, options: Omit<KubeconfigOptions, 'user'>): void {
  writePrivateFile(path, textAfter(existsSync(path) ? readFileSync(path, 'utf8') : MARK, options));
}

/** Like {@link writeKubeconfig}, for a process that serves. Calls must not overlap. */
export async function renewKubeconfig(
  path: string,
  options: Omit<KubeconfigOptions, 'user'>,
): Promise<void> {
  if (isOwnPath(path)) {
    writeKubeconfig(path, options);
    return;
  }
  const before = await readFile(path, 'utf8').catch((error: unknown) => {
    if (systemCode(error) === 'ENOENT') return MARK;
    throw error;
  });
  await replaceFile(path, temporaryOf(path), (file) => file.writeFile(textAfter(before, options)));
}

function textAfter(before: string, options: Omit<KubeconfigOptions, 'user'>): string {
  const text = `${MARK}\n${renderKubeconfig({ ...options, user: USER })}`;
  return before.startsWith(MARK) ? text : withChanges(text, before);
}

/** Updates the credentials in our entries of a file, if it exists, and changes nothing else. */
export function replaceKubeconfigCredentials(
  path: string,
  { authority, certificate, key }: Pick<KubeconfigOptions, 'authority' | 'certificate' | 'key'>,
): void {
  const text = readOptionalFile(path);
  if (text === undefined) return;
  const document = yaml().parseDocument(text);
  if (document.errors.length > 0) {
    throw new CommandError(`The kubeconfig ${path} is not valid YAML: correct it, or delete it.`);
  }
  const set = (at: readonly (string | number)[], pem: string): void => {
    if (document.hasIn(at)) document.setIn(at, Buffer.from(pem).toString('base64'));
  };
  const { clusters, users } = parsed(text);
  for (const [index, { name }] of (clusters ?? []).entries()) {
    if (!OWN_NAME.test(name)) continue;
    set(['clusters', index, 'cluster', 'certificate-authority-data'], authority);
  }
  const user = (users ?? []).findIndex(({ name }) => name === USER);
  set(['users', user, 'user', 'client-certificate-data'], certificate);
  set(['users', user, 'user', 'client-key-data'], key);
  writePrivateFile(path, document.toString({ lineWidth: 0, indentSeq: false }));
}

/** The URL of our first entry: the one in front of all API servers, if there is one. */
export function serverOfKubeconfig(text: string): string | undefined {
  return parsed(text).clusters?.find(({ name }) => OWN_NAME.test(name))?.cluster?.server;
}

/** Whether the file has our mark, or our user in its current context, whatever else it lists. */
function isOurs(text: string): boolean {
  if (text.startsWith(MARK)) return true;
  const { contexts, 'current-context': current } = parsed(text);
  return (contexts ?? []).some(({ name, context }) => name === current && context?.user === USER);
}

/** Merges the generated kubeconfig `text` with the entries and context fields added to `before`. */
function withChanges(text: string, before: string): string {
  const ours = parsed(text);
  const theirs = parsed(before);
  const others = <T extends Named>(all: readonly T[] | null | undefined): readonly T[] =>
    (all ?? []).filter(({ name }) => !OWN_NAME.test(name));
  const renewed = (ours.contexts ?? []).map((own) => {
    const same = theirs.contexts?.find(({ name }) => name === own.name);
    return { ...own, context: { ...same?.context, ...own.context } };
  });
  const contexts = [...renewed, ...others(theirs.contexts)];
  const current = contexts.find(({ name }) => name === theirs['current-context']);
  return yaml().stringify({
    ...theirs,
    ...ours,
    'current-context': current?.name ?? ours['current-context'],
    clusters: [...(ours.clusters ?? []), ...others(theirs.clusters)],
    contexts,
    users: [...(ours.users ?? []), ...others(theirs.users)],
  });
}

/** Parses a kubeconfig as far as it is valid YAML. */
function parsed(text: string): Kubeconfig {
  return (yaml().parseDocument(text).toJS() ?? {}) as Kubeconfig;
}

/**
 * Loads `yaml` on demand: it is slow to load, and needed only once kubectl has written the file.
 */
function yaml(): typeof import('../../base/bundled/yaml') {
  return require('../../base/bundled/yaml') as typeof import('../../base/bundled/yaml');
}
