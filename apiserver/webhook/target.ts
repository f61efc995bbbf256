/** Reads the `clientConfig` of an admission or conversion webhook. */
import { posix } from 'node:path';
import type { HttpsTrust } from '../../base/ports/https-client';
import { numberAt, textAt } from '../machinery/fields';
import type { Json, JsonObject } from '../machinery/object';
import { quoted } from '../machinery/status';
import { WebhookError } from './response';
import type { Endpoint } from './service-addresses';
import { serviceHostName, type ServiceReference } from './service-resolver';

/** Where a webhook is. */
export interface Target {
  readonly destination: Endpoint | ServiceReference;
  readonly serverName: string;
  /** The `Host` header. */
  readonly authority: string;
  readonly path: string;
  readonly trust: HttpsTrust;
  /** Uses no TLS. Only a kubeconfig can ask for that. */
  readonly isPlain?: boolean;
  /** Sent with every request, such as a kubeconfig's token. */
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
}

const targets = new WeakMap<JsonObject, Target>();

/** Returns the PEM text of a `caBundle` field. */
export function decodeCaBundle(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}

/** Reads the field `service` of a `clientConfig` or an APIService. */
export function serviceReferenceOf(service: Json | undefined): ServiceReference {
  const port = numberAt(service, 'port') ?? 443;
  return { namespace: textAt(service, 'namespace'), name: textAt(service, 'name'), port };
}

/** Parses a `clientConfig`, once per object. Throws a `WebhookError` for an unusable URL. */
export function targetOf(clientConfig: JsonObject): Target {
  const known = targets.get(clientConfig);
  if (known !== undefined) return known;
  const url = textAt(clientConfig, 'url');
  const location = url === '' ? serviceLocation(clientConfig) : urlLocation(url);
  const target = {
    ...location,
    // client-go cleans the path, and envtest's `https://host//mutate` relies on that.
    path: posix.resolve('/', location.path),
    trust: { caBundle: decodeCaBundle(textAt(clientConfig, 'caBundle')) },
  };
  targets.set(clientConfig, target);
  return target;
}

function serviceLocation({ service }: JsonObject): Omit<Target, 'trust'> {
  const destination = serviceReferenceOf(service);
  const serverName = serviceHostName(destination);
  const authority = `${serverName}:${destination.port}`;
  return { destination, serverName, authority, path: textAt(service, 'path') };
}

function urlLocation(text: string): Omit<Target, 'trust'> {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'https:') {
    throw new WebhookError(`Unparsable URL: ${quoted(text)}`, { isClientConfigInvalid: true });
  }
  return { ...urlTarget(url, {}), path: url.pathname };
}

/** The target of an http or https URL, with its query. */
export function urlTarget(url: URL, trust: HttpsTrust): Target {
  const isPlain = url.protocol === 'http:';
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const destination = { host, port: Number(url.port || (isPlain ? 80 : 443)) };
  const path = url.pathname + url.search;
  return { destination, serverName: host, authority: url.host, path, trust, isPlain };
}
