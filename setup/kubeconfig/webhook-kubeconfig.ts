/** Reads the kubeconfig that names an authentication or authorization webhook. */
import { dirname, posix } from 'node:path';
import { unescape } from 'node:querystring';
import { hasCertificate, keyPairProblem } from '../../apiserver/auth';
import type { Warn } from '../../apiserver/machinery/config-field';
import { urlTarget, type Target } from '../../apiserver/webhook';
import { decodeTextFile } from '../../base/encoding/text-file';
import { readSideFile } from '../../base/node/disk/side-files';
import {
  filesOf,
  impersonationHeaders,
  namedEntry,
  ownCredentials,
  pemOf,
  type ContextEntries,
} from './connection';
import { parseSection, Section } from './section';
import {
  loadConfigFile,
  repeatRead,
  warningsOf,
  type FollowContext,
  type NamedFiles,
} from '../settings/config-file';
import { warnOfIgnoredFields } from './kubeconfig-fields';

const WHAT = 'webhook kubeconfig';

/** The age at which the kubeconfig is read again, as client-go does with a token file. */
const READ_AGAIN_MS = 60_000;

/** A webhook's kubeconfig. */
interface WebhookFile extends NamedFiles {
  readonly file: string;
}

/** Throws a `CommandError` for an unusable file. */
export function loadWebhookTarget(source: WebhookFile, warn?: Warn): Target {
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return loadConfigFile(WHAT, source.file, (...read) => targetOf(entriesOf(source, ...read)), warn);
}

/** Reads the file and those that it names again and again, for renewed credentials. */
export function followWebhookTarget(source: WebhookFile, context: FollowContext): () => Target {
  const { file } = source;
  const logged = new Set<string>();
  const warnOnce: Warn = (message) => {
    if (!logged.has(message)) context.logger.warn(message);
    logged.add(message);
  };
  let target = loadWebhookTarget(source, warnOnce);
  repeatRead(READ_AGAIN_MS, context, async () => {
    try {
      target = await rereadTarget(source, warningsOf(WHAT, file, warnOnce));
    } catch (error) {
      const fields = { file, cause: (error as Error).message };
      context.logger.error(
        'failed to reload a webhook kubeconfig; keeping the previous one',
        fields,
      );
    }
  });
  return () => target;
}

async function rereadTarget(source: WebhookFile, warn: Warn): Promise<Target> {
  const entries = entriesOf(source, decodeTextFile(await readSideFile(source.file)), warn);
  const texts = new Map<string, unknown>();
  // A file that cannot be read is an error only if it is used.
  for (const path of filesOf(entries)) {
    texts.set(path, await readSideFile(path).then(String, (error: unknown) => error));
  }
  const readText = (path: string): string => {
    const text = texts.get(path);
    if (typeof text !== 'string') throw text;
    return text;
  };
  return targetOf({ ...entries, readText });
}

function entriesOf({ file, locateNamed }: WebhookFile, text: string, warn: Warn): ContextEntries {
  const config = parseSection(text);
  warnOfIgnoredFields(text, warn);
  const current = config.text('current-context');
  if (current === '') throw new Error('it has no current-context');
  const context = namedEntry(config, 'context', current);
  const cluster = namedEntry(config, 'cluster', context.text('cluster'));
  const name = context.text('user');
  const isListed =
    name !== '' && config.sections('users').some((each) => each.text('name') === name);
  if (name !== '' && !isListed) warn(`it has no user "${name}", so no credentials are sent`);
  const user = isListed ? namedEntry(config, 'user', name) : new Section({}, 'user');
  return { cluster, user, directory: dirname(file), locate: locateNamed?.bind(undefined, file) };
}

function targetOf(entries: ContextEntries): Target {
  const { cluster, user } = entries;
  const server = cluster.text('server');
  if (!/^https?:\/\//i.test(server) || !URL.canParse(server)) {
    throw cluster.error('server', 'must be an https or http URL');
  }
  if (cluster.text('proxy-url') !== '') throw cluster.error('proxy-url', 'is not supported');
  const url = new URL(server);
  // client-go cleans the path, which removes a final slash.
  url.pathname = posix.resolve('/', url.pathname);
  const basic = basicAuthorizationOf(url);
  // As in client-go, the user's credentials are never sent in plain text.
  if (url.protocol === 'http:') return { ...urlTarget(url, {}), headers: basic };
  const credentials = ownCredentials(entries);
  if (credentials === undefined && user.value('exec') !== undefined) {
    throw user.error('exec', 'is not supported for a webhook; use a client certificate or a token');
  }
  const { token, cert: certificate, key = '' } = credentials ?? {};
  const problem = certificate === undefined ? undefined : keyPairProblem(certificate, key);
  if (problem !== undefined) throw user.error('client-certificate', `is unusable: ${problem}`);
  const caBundle = pemOf(cluster, 'certificate-authority', entries);
  if (caBundle !== undefined && !hasCertificate(caBundle)) {
    throw cluster.error('certificate-authority', 'has no PEM certificate');
  }
  const insecureSkipVerify = cluster.flag('insecure-skip-tls-verify');
  if (insecureSkipVerify && caBundle !== undefined) {
    throw cluster.error('insecure-skip-tls-verify', 'would ignore the certificate-authority');
  }
  const target = urlTarget(url, {
    caBundle,
    insecureSkipVerify,
    clientCertificate: certificate === undefined ? undefined : { certificate, key },
  });
  return {
    ...target,
    serverName: cluster.text('tls-server-name') || target.serverName,
    headers: {
      ...impersonationHeaders(user),
      ...(token && { authorization: `Bearer ${token}` }),
      ...basic,
    },
  };
}

/** The header for a URL's user and password. As in Go, it takes precedence over a token. */
function basicAuthorizationOf({ username, password }: URL): { readonly authorization?: string } {
  if (username + password === '') return {};
  return {
    authorization: `Basic ${Buffer.from(unescape(`${username}:${password}`)).toString('base64')}`,
  };
}
