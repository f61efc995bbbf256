/** `pods/log` (K46). A pod without a node has an empty log; one on a simulated Node has its own. */
import { pipeline } from 'node:stream/promises';
import type { ApiResponse } from '../../machinery/api-handler';
import { forbiddenField, invalidField, type FieldError } from '../../machinery/field-error';
import { listAt, textAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { badRequest, invalid, methodNotAllowed, notImplemented } from '../../machinery/status';
import { parseTime, timeProblem } from '../../machinery/time';
import { containerNames } from '../../registry';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts, ServedResource } from '../served-resource';
import { upgradeOf } from '../server/request-head';
import { negotiate, type StreamService } from '../streams/negotiate';

/** Checks the options and the container as Kubernetes does before it would ask the node. */
export async function handlePodLog(
  context: ResourceRequestContext,
  { store }: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { info, request, signal } = context;
  if (info.verb !== 'get') throw methodNotAllowed();
  const causes = [...optionErrors(request.query)].map((error) => ({ ...error }));
  if (causes.length > 0) throw invalid({ group: '', kind: 'PodLogOptions' }, info.name, causes);
  const { object: pod } = await store.get(info, { kind: 'consistent' }, signal);
  const { query } = request;
  const container = containerOf(pod, query.get('container') ?? '');
  if (textAt(pod, 'spec', 'nodeName') === '')
    return { status: 204, headers: {}, body: new Uint8Array() };
  const response = await parts.podLogs?.({ pod, container, query, signal });
  if (response === undefined) {
    throw notImplemented('pods/log is not supported: keelson has no kubelet behind it');
  }
  if (upgradeOf(request) !== 'websocket') return response;
  return negotiate(context, parts, logStream(response.body));
}

/** Sends a log over a WebSocket: its bytes in messages, after an empty one. */
function logStream(body: ApiResponse['body']): StreamService {
  async function* messages(isBase64: boolean): AsyncGenerator<Uint8Array | string> {
    yield '';
    for await (const chunk of body instanceof Uint8Array ? [body] : body) {
      if (chunk.length > 0) yield isBase64 ? Buffer.from(chunk).toString('base64') : chunk;
    }
  }
  return {
    websocket: ['binary.k8s.io', 'base64.binary.k8s.io', ''],
    spdy: [],
    serve: ({ connection, protocol }) =>
      pipeline(messages(protocol.startsWith('base64')), connection.resume()),
  };
}

const INTEGER_OPTIONS = [
  { name: 'tailLines', least: 0, detail: 'must be greater than or equal to 0' },
  { name: 'limitBytes', least: 1, detail: 'must be greater than 0' },
  { name: 'sinceSeconds', least: 1, detail: 'must be greater than 0' },
];

function* optionErrors(query: URLSearchParams): Iterable<FieldError> {
  for (const { name, least, detail } of INTEGER_OPTIONS) {
    const value = query.get(name);
    if (value === null) continue;
    if (!/^[+-]?\d+$/.test(value)) {
      throw badRequest(`strconv.ParseInt: parsing ${JSON.stringify(value)}: invalid syntax`);
    }
    if (Number(value) < least) yield invalidField(name, Number(value), detail);
  }
  const sinceTime = query.get('sinceTime') ?? '';
  if (sinceTime !== '' && parseTime(sinceTime) === undefined) {
    throw badRequest(timeProblem(sinceTime, 'seconds'));
  }
  if (query.has('sinceTime') && query.has('sinceSeconds')) {
    yield forbiddenField('[]', 'at most one of `sinceTime` or `sinceSeconds` may be specified');
  }
  if (query.has('stream')) yield forbiddenField('stream', 'may not be specified');
}

/** The container that a request means. Throws a 400 if that is unknown or ambiguous. */
export function containerOf(
  { metadata: { name = '' }, spec }: KubernetesObject,
  container: string,
): string {
  const names = containerNames(spec);
  if (container !== '' && !names.includes(container)) {
    throw badRequest(`container ${container} is not valid for pod ${name}`);
  }
  if (container === '' && listAt(spec, 'containers').length > 1) {
    const choice = `choose one of: [${names.join(' ')}]`;
    throw badRequest(`a container name must be specified for pod ${name}, ${choice}`);
  }
  return container === '' ? textAt(listAt(spec, 'containers')[0], 'name') : container;
}
