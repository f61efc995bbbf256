/** Turns the cluster and user of a kubeconfig into a connection, with the identity of kubectl's. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { JsonObject } from '../../apiserver/machinery/object';
import { trustAnchors, verifiedAs } from '../../base/tls';
import type { ControlTarget } from './control-target';
import { execCredentials, type Credentials } from './exec-plugin';
import type { Section } from './section';

/** The entries that a context names. */
export interface ContextEntries {
  readonly cluster: Section;
  readonly user: Section;
  /** The folder of the kubeconfig, which its paths are relative to. */
  readonly directory: string;
  /** Finds a file that an entry names. Default: from `directory`. */
  readonly locate?: ((path: string) => string) | undefined;
  /** Gives the text of a file that an entry names. Default: reads it. */
  readonly readText?: ((path: string) => string) | undefined;
}

const UNSUPPORTED_USER_FIELDS = ['username', 'password', 'auth-provider'];
const EXEC_EXTENSION = 'client.authentication.k8s.io/exec';

/** The context, cluster or user of this name. */
export function namedEntry(config: Section, kind: string, name: string): Section {
  const [entry, second] = config.sections(`${kind}s`).filter((each) => each.text('name') === name);
  if (entry === undefined) throw new Error(`it has no ${kind} "${name}"`);
  if (second !== undefined) throw new Error(`it has more than one ${kind} "${name}"`);
  return entry.section(kind);
}

/** Rejects a field that it cannot honour, if ignoring it could change the user or the server. */
export function connectionOf(entries: ContextEntries): ControlTarget {
  const { cluster, user } = entries;
  const url = cluster.text('server');
  if (!/^https:\/\//i.test(url) || !URL.canParse(url)) {
    throw new Error(`server "${url}" is not an https URL`);
  }
  const headers = impersonationHeaders(user);
  const serverName = cluster.text('tls-server-name');
  const authority = pemOf(cluster, 'certificate-authority', entries);
  const rejectUnauthorized = !cluster.flag('insecure-skip-tls-verify');
  // The connection is direct. Without the proxy, the same address may be another server.
  if (cluster.text('proxy-url') !== '' && !rejectUnauthorized) {
    throw cluster.error('proxy-url', 'is not supported with insecure-skip-tls-verify');
  }
  const { token, cert, key } = credentialsOf(entries, authority);
  const ca = authority === undefined ? undefined : trustAnchors(authority, Date.now());
  const tls = {
    ca,
    cert,
    key,
    rejectUnauthorized,
    ...(serverName !== '' && verifiedAs(serverName)),
  };
  return { url, tls, token, headers };
}

/**
 * A certificate or token decides who the user is, whatever else the entry has. As in client-go, a
 * plugin runs only for a user without credentials of its own.
 */
function credentialsOf(entries: ContextEntries, authority: string | undefined): Credentials {
  const { cluster, user, directory } = entries;
  const own = ownCredentials(entries);
  if (own !== undefined) return own;
  if (user.value('exec') === undefined) {
    throw new Error('the user of the context has no client certificate, token or exec plugin');
  }
  const clusterInfo = clusterInfoOf(cluster, authority);
  return execCredentials(user.section('exec'), { directory, clusterInfo });
}

/** The user's certificate and token; undefined if it has neither. */
export function ownCredentials(entries: ContextEntries): Credentials | undefined {
  const { user } = entries;
  const token = tokenOf(entries);
  const cert = pemOf(user, 'client-certificate', entries);
  const key = cert === undefined ? undefined : pemOf(user, 'client-key', entries);
  if (cert !== undefined && key === undefined) {
    throw user.error('client-key', 'or client-key-data is required with a client certificate');
  }
  if (token !== undefined || cert !== undefined) return { token, cert, key };
  const unsupported = UNSUPPORTED_USER_FIELDS.find((name) => (user.value(name) ?? '') !== '');
  if (unsupported !== undefined) {
    throw user.error(unsupported, 'is not supported; use a client certificate, a token or exec');
  }
  return undefined;
}

/** A token file that can be read takes precedence over an inline token. */
function tokenOf(entries: ContextEntries): string | undefined {
  const { user } = entries;
  const inline = user.secret('token').trim() || undefined;
  const file = user.text('tokenFile');
  if (file === '') return inline;
  try {
    return textOf(file, entries).trim() || inline;
  } catch (error) {
    if (inline === undefined) throw error;
    return inline;
  }
}

/** The PEM text of a field, given inline or as a file. */
export function pemOf(entry: Section, field: string, entries: ContextEntries): string | undefined {
  const inline = entry.decoded(`${field}-data`);
  if (inline !== '') return inline;
  const file = entry.text(field);
  return file === '' ? undefined : textOf(file, entries);
}

/** The files that {@link ownCredentials} and {@link pemOf} may read. */
export function filesOf(entries: ContextEntries): readonly string[] {
  const { cluster, user } = entries;
  const ofUser = ['tokenFile', 'client-certificate', 'client-key'].map((name) => user.text(name));
  const files = [cluster.text('certificate-authority'), ...ofUser];
  return files.filter((file) => file !== '').map((file) => pathOf(file, entries));
}

function pathOf(file: string, { directory, locate }: ContextEntries): string {
  return locate?.(file) ?? resolve(directory, file);
}

function textOf(file: string, entries: ContextEntries): string {
  const { readText } = entries;
  const path = pathOf(file, entries);
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return readText === undefined ? readFileSync(path, 'utf8') : readText(path);
}

/** The headers for the user's `as` fields. */
export function impersonationHeaders(user: Section): NonNullable<ControlTarget['headers']> {
  const extra = user.section('as-user-extra');
  const all: readonly (readonly [string, readonly string[]])[] = [
    ['impersonate-user', [user.text('as')].filter((name) => name !== '')],
    ['impersonate-uid', [user.text('as-uid')].filter((uid) => uid !== '')],
    ['impersonate-group', user.texts('as-groups')],
    ...extra.names.map(
      (key) => [`impersonate-extra-${encodeURIComponent(key)}`, extra.texts(key)] as const,
    ),
  ];
  const given = all.filter(([, values]) => values.length > 0);
  if (given.length > 0 && user.text('as') === '') {
    throw user.error('as', 'is required with as-uid, as-groups and as-user-extra');
  }
  // Node.js writes each character of a header as one byte, and Go writes UTF-8.
  const asBytes = (value: string): string => Buffer.from(value).toString('latin1');
  return Object.fromEntries(given.map(([name, values]) => [name, values.map(asBytes)]));
}

function clusterInfoOf(cluster: Section, authority: string | undefined): JsonObject {
  const extension = cluster
    .sections('extensions')
    .find((each) => each.text('name') === EXEC_EXTENSION);
  return {
    server: cluster.text('server'),
    'tls-server-name': cluster.text('tls-server-name') || undefined,
    'insecure-skip-tls-verify': cluster.flag('insecure-skip-tls-verify') || undefined,
    'certificate-authority-data': authority && Buffer.from(authority).toString('base64'),
    config: extension?.value('extension') ?? null,
  };
}
