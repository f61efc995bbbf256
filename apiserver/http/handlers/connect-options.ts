/** The options of a connection to a Pod, Service or Node, as Go encodes them. Pure. */
import type { ApiRequest } from '../../machinery/api-handler';
import { booleanParameter } from '../../machinery/list-options';
import type { JsonObject } from '../../machinery/object';
import { badRequest, quoted } from '../../machinery/status';
import type { ResourceRequestInfo } from '../request-info';

type ConnectOptions = JsonObject & { readonly kind: string };

const PROXY_PATH = /^\/api\/v1\/(?:namespaces\/[^/]+\/)?[^/]+\/[^/]+\/proxy(\/.*)$/;
const PROXY_KINDS: Readonly<Record<string, string>> = {
  nodes: 'NodeProxyOptions',
  services: 'ServiceProxyOptions',
};
const PORT_MAX = 65_535;

/** Reads the options of `exec`, `attach`, `portforward` or `proxy` from the URL. */
export function connectOptions(
  { resource, subresource }: ResourceRequestInfo,
  { path, query }: Pick<ApiRequest, 'path' | 'query'>,
): ConnectOptions {
  if (subresource === 'proxy') {
    const kind = PROXY_KINDS[resource] ?? 'PodProxyOptions';
    const below = PROXY_PATH.exec(path)?.[1];
    return below === undefined ? { kind } : { kind, path: decodedPath(below) };
  }
  if (subresource === 'portforward') {
    const ports = query.getAll('ports').flatMap((list) => list.split(',').map(portOf));
    return { kind: 'PodPortForwardOptions', ...(ports.length === 0 ? {} : { ports }) };
  }
  const container = query.get('container') ?? '';
  const names = ['stdin', 'stdout', 'stderr', 'tty'].filter((name) =>
    booleanParameter(query, name),
  );
  const streams = {
    ...Object.fromEntries(names.map((name) => [name, true])),
    ...(container === '' ? {} : { container }),
  };
  if (subresource === 'attach') return { kind: 'PodAttachOptions', ...streams };
  const command = query.has('command') ? query.getAll('command') : null;
  return { kind: 'PodExecOptions', ...streams, command };
}

function portOf(text: string): number {
  const isNumber = /^\d+$/.test(text);
  if (isNumber && Number(text) <= PORT_MAX) return Number(text);
  const problem = isNumber ? 'value out of range' : 'invalid syntax';
  throw badRequest(
    `cannot convert to []int32: strconv.ParseUint: parsing ${quoted(text)}: ${problem}`,
  );
}

function decodedPath(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    throw badRequest('invalid URL escape in the path');
  }
}
