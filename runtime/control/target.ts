/** Finds an API server and its credentials from a data directory or a kubeconfig. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { isTrueAt, objectAt, objectsAt, textAt } from '../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { CommandError } from '../../base/failure';
import { trustAnchors } from '../../base/tls';
import { loadConfigFile } from '../apiserver/config-file';
import { readUpFile } from '../cluster/up-file';
import { dataPaths } from '../data-dir/data-directory';
import type { ControlTarget } from './client';

/** Selects a server. `$KUBECONFIG` is ignored on purpose: it may point at production. */
export interface TargetOptions {
  readonly dataDir: string;
  /** Takes precedence over `dataDir`. */
  readonly kubeconfig?: string;
  readonly context?: string;
}

/** A server found in a kubeconfig. */
export interface FoundTarget extends ControlTarget {
  readonly context: string;
  /** If the URL balances across several API servers, the context of each; otherwise empty. */
  readonly backendContexts: readonly string[];
}

/** Throws a `CommandError` if there is no usable kubeconfig. */
export function findControlTarget(options: TargetOptions): FoundTarget {
  const file = options.kubeconfig ?? kubeconfigOf(options.dataDir);
  return loadConfigFile('kubeconfig', file, (text) => {
    const config = parseKubeconfig(text);
    return targetOf(config, options.context ?? textAt(config, 'current-context'), dirname(file));
  });
}

function parseKubeconfig(text: string): Json {
  // A pretty error would quote the line, which may hold a private key.
  const document = parseDocument(text, { prettyErrors: false, merge: true });
  const [error] = document.errors;
  if (error === undefined) return document.toJS() as Json;
  throw new Error(`line ${text.slice(0, error.pos[0]).split('\n').length}: ${error.message}`);
}

function kubeconfigOf(dataDir: string): string {
  const paths = dataPaths(dataDir);
  const file = readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig;
  if (existsSync(file)) return file;
  throw new CommandError(
    `No cluster is running in ${paths.root}. Run \`keelson up\`, or set --data-dir or --kubeconfig.`,
  );
}

function targetOf(config: Json, contextName: string, directory: string): FoundTarget {
  if (contextName === '') throw new Error('it has no current-context; set --context');
  const context = namedEntry(config, 'context', contextName);
  const cluster = namedEntry(config, 'cluster', textAt(context, 'cluster'));
  const user = namedEntry(config, 'user', textAt(context, 'user'));
  const url = textAt(cluster, 'server');
  if (!url.startsWith('https://') || !URL.canParse(url)) {
    throw new Error(`server "${url}" is not an https URL`);
  }
  const content = (entry: JsonObject, field: string): string | undefined => {
    const inline = textAt(entry, `${field}-data`);
    if (inline !== '') return Buffer.from(inline, 'base64').toString();
    const path = textAt(entry, field);
    return path === '' ? undefined : readFileSync(resolve(directory, path), 'utf8');
  };
  const servername = textAt(cluster, 'tls-server-name');
  const authority = content(cluster, 'certificate-authority');
  const tls = {
    ca: authority === undefined ? undefined : trustAnchors(authority, Date.now()),
    cert: content(user, 'client-certificate'),
    key: content(user, 'client-key'),
    rejectUnauthorized: !isTrueAt(cluster, 'insecure-skip-tls-verify'),
    ...(servername === '' ? {} : { servername }),
  };
  const token = textAt(user, 'token') || content(user, 'tokenFile')?.trim();
  if (tls.cert === undefined && token === undefined) {
    throw new Error(`the user of context "${contextName}" has no client certificate or token`);
  }
  const backendContexts = objectsAt(config, 'contexts')
    .map((each) => textAt(each, 'name'))
    .filter((name) => name.startsWith(`${textAt(context, 'cluster')}-apiserver-`));
  const unreachableHint = otherContextsHint(config, contextName, textAt(context, 'user'));
  return { url, tls, token, unreachableHint, context: contextName, backendContexts };
}

/** A cluster with several API servers has a context for each, all with the same user. */
function otherContextsHint(config: Json, current: string, user: string): string | undefined {
  const others = objectsAt(config, 'contexts')
    .filter((each) => textAt(objectAt(each, 'context'), 'user') === user)
    .map((each) => textAt(each, 'name'))
    .filter((name) => name !== current);
  if (others.length === 0) return undefined;
  return `To use another API server, set --context to one of: ${others.join(', ')}.`;
}

function namedEntry(config: Json, kind: string, name: string): JsonObject {
  const entry = objectsAt(config, `${kind}s`).find((each) => each['name'] === name);
  if (entry === undefined) throw new Error(`it has no ${kind} "${name}"`);
  return objectAt(entry, kind);
}
