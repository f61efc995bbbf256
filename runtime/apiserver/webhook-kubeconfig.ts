/** Reads the kubeconfig that names an authentication or authorization webhook. */
import { dirname, posix } from 'node:path';
import { unescape } from 'node:querystring';
import { hasCertificate, keyPairProblem } from '../../apiserver/auth';
import { urlTarget, type Target } from '../../apiserver/webhook';
import {
  impersonationHeaders,
  namedEntry,
  ownCredentials,
  pemOf,
  type ContextEntries,
} from '../client/control/kubeconfig/connection';
import { parseSection, Section } from '../client/control/kubeconfig/section';
import type { ServiceContext } from '../service';
import { loadConfigFile } from './config-file';

/** The age at which the kubeconfig is read again, as client-go does with a token file. */
const READ_AGAIN_MS = 60_000;

/** Throws a `CommandError` for an unusable file. */
export function loadWebhookTarget(file: string): Target {
  return loadConfigFile('webhook kubeconfig', file, (text) => {
    const config = parseSection(text);
    const current = config.text('current-context');
    if (current === '') throw new Error('it has no current-context');
    const context = namedEntry(config, 'context', current);
    const cluster = namedEntry(config, 'cluster', context.text('cluster'));
    const name = context.text('user');
    const user = name === '' ? new Section({}, 'user') : namedEntry(config, 'user', name);
    return targetOf({ cluster, user, directory: dirname(file) });
  });
}

/** Reads the file and those that it names again when they are old, for renewed credentials. */
export function followWebhookTarget(
  file: string,
  { clock, logger }: Pick<ServiceContext, 'clock' | 'logger'>,
): () => Target {
  let target = loadWebhookTarget(file);
  let readMs = clock.monotonicMs();
  return () => {
    if (clock.monotonicMs() - readMs < READ_AGAIN_MS) return target;
    readMs = clock.monotonicMs();
    try {
      target = loadWebhookTarget(file);
    } catch (error) {
      const cause = (error as Error).message;
      logger.error('failed to reload a webhook kubeconfig; keeping the previous one', { cause });
    }
    return target;
  };
}

function targetOf(entries: ContextEntries): Target {
  const { cluster, user, directory } = entries;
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
  const caBundle = pemOf(cluster, 'certificate-authority', directory);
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
