/** `exec`, `attach` and `portforward` (K46): the checks of the API server, then the kubelet's. */
import type { ApiResponse } from '../../machinery/api-handler';
import { listAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import {
  badRequest,
  methodNotAllowed,
  notImplemented,
  quoted,
  type ApiError,
} from '../../machinery/status';
import { textResponse } from '../encoding/respond';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts, ServedResource } from '../served-resource';
import { upgradeOf } from '../server/request-head';
import { negotiate, type StreamService } from '../streams/negotiate';
import type { PodAccess } from '../streams/pod-access';
import { portForward, TUNNEL_PROTOCOL } from '../streams/port-forward';
import { remoteCommand, wantedStreams } from '../streams/remote-command';
import { admitConnect } from './admit-connect';
import { connectOptions } from './connect-options';
import { containerOf } from './pod-log';

/** An admitted request for a bound Pod. */
interface Target extends Pick<HandlerParts, 'clock'> {
  readonly access: PodAccess;
  readonly pod: KubernetesObject;
  readonly options: JsonObject;
}

/** A WebSocket has 256 channels, and a port needs two. */
const PORTS_MAX = 128;

/** Also refuses a `proxy` that leads nowhere, after admission, so that a policy can be tested. */
export async function handleConnect(
  context: ResourceRequestContext,
  { store }: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { info, request, signal } = context;
  const { verb, subresource } = info;
  if (subresource !== 'proxy' && verb !== 'get' && verb !== 'create') throw methodNotAllowed();
  const options = (await admitConnect(context, parts)) ?? connectOptions(info, request);
  if (subresource === 'proxy') throw unsupported(context, parts);
  // A WebSocket opens with a GET, which must not be enough to enter a Pod.
  const needsCreate = parts.types.gates.isEnabled('AuthorizePodWebsocketUpgradeCreatePermission');
  if (needsCreate && verb === 'get') await context.authorize('create');
  const { object: pod } = await store.get(info, { kind: 'consistent' }, signal);
  const container =
    subresource === 'portforward' ? undefined : containerOf(pod, textAt(options, 'container'));
  if (textAt(pod, 'spec', 'nodeName') === '') {
    throw badRequest(`pod ${info.name} does not have a host assigned`);
  }
  if (parts.podAccess === undefined) throw unsupported(context, parts);
  const target = { access: parts.podAccess, clock: parts.clock, pod, options };
  const found =
    container === undefined
      ? portService(context, target)
      : commandService(context, target, container);
  if (upgradeOf(request) === undefined) throw badRequest('Upgrade request required');
  return 'serve' in found ? negotiate(context, parts, found) : found;
}

function unsupported(
  { info }: ResourceRequestContext,
  { podLogs, podAccess }: HandlerParts,
): ApiError {
  const simulates = podAccess ? 'simulates Nodes' : 'simulates Pods and runs no containers';
  const why = podLogs ? simulates : 'has no kubelet behind it';
  return notImplemented(`${info.resource}/${info.subresource} is not supported: keelson ${why}`);
}

/** k8s: a kubelet's errors are plain text. */
function commandService(
  { info }: ResourceRequestContext,
  { access, clock, pod, options }: Target,
  name: string,
): StreamService | ApiResponse {
  const container = access.enter(pod, name);
  if (wantedStreams(options).length === 0) {
    return textResponse(400, 'you must specify at least 1 of stdin, stdout, stderr');
  }
  if (info.subresource === 'attach') {
    return container === undefined
      ? textResponse(500, `container ${name} not found in pod ${info.name}_${info.namespace}`)
      : remoteCommand(options, clock, (client) => container.attach(client).then(() => 0));
  }
  if (container === undefined) return textResponse(500, `container not found (${quoted(name)})`);
  const command = listAt(options, 'command').filter((word) => typeof word === 'string');
  return remoteCommand(options, clock, (client) =>
    container.exec(command, client).catch((cause: unknown) => {
      throw new Error(`error executing command in container: ${(cause as Error).message}`);
    }),
  );
}

function portService(
  { info, request }: ResourceRequestContext,
  { access, clock, pod, options }: Target,
): StreamService | ApiResponse {
  const dial = access.portsOf(pod);
  const name = `${info.name}_${info.namespace}`;
  const ports = listAt(options, 'ports').map(Number);
  const isTunnel = request.headers['sec-websocket-protocol']?.includes(TUNNEL_PROTOCOL) === true;
  if (upgradeOf(request) === 'websocket' && !isTunnel) {
    if (ports.length === 0) return textResponse(400, 'query parameter "port" is required');
    if (ports.includes(0)) return textResponse(400, `port "${ports.join()}" must be > 0`);
    if (ports.length > PORTS_MAX) return textResponse(400, `more than ${PORTS_MAX} ports`);
  }
  if (dial === undefined) return textResponse(500, `pod not found (${quoted(name)})`);
  return portForward(ports, { name, dial, clock });
}
