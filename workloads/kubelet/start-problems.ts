/** Why a container cannot be created: its image or its configuration. Pure. */
import { amountsAt, pieces } from '../../apiserver/machinery/amounts';
import { normal, warning } from '../notices';
import { IMAGE_REFERENCE } from '../patterns';
import { fieldValue } from './downward-api';
import { escapeProblem, expand } from './expansion';
import { environmentProblem, type Referenced } from './references';
import { podLabel, type PodEvent, type SimulatedContainer } from './simulated-container';

/** A waiting state, and the Events that announce it. */
export interface StartProblem {
  readonly reason: string;
  readonly message: string;
  readonly events: readonly PodEvent[];
}

/** The variables that a kubelet adds for Services, such as `KUBERNETES_SERVICE_HOST`. */
const SERVICE_VARIABLE = /_SERVICE_(?:HOST|PORT)|^KUBERNETES_PORT|_PORT_\d+_/;

/** The first problem that the kubelet would meet. */
export function startProblem(
  container: SimulatedContainer,
  objects: Referenced,
): StartProblem | undefined {
  const problem = imageProblem(container);
  if (problem !== undefined) return problem;
  const message =
    environmentProblem(container.pod, container.spec, objects) ??
    subPathProblem(container) ??
    expandedPathProblem(container) ??
    userProblem(container);
  if (message === undefined) return memoryProblem(container);
  return { reason: 'CreateContainerConfigError', message, events: [failed(`Error: ${message}`)] };
}

/** Whether the status shows that a pull of the container's present image has failed. */
export function hasFailedPull({ spec, status }: SimulatedContainer): boolean {
  const { reason = '' } = status.state?.waiting ?? {};
  return ['ErrImagePull', 'ImagePullBackOff'].includes(reason) && status.image === spec.image;
}

/** The state after a pull of `image` has failed. */
export function pullProblem(
  reason: 'ErrImagePull' | 'ImagePullBackOff',
  image: string,
  cause: string,
): StartProblem {
  if (reason === 'ErrImagePull') return withFailure(reason, cause);
  const message = `Back-off pulling image ${JSON.stringify(image)}`;
  return withFailure(reason, `${message}: ErrImagePull: ${cause}`, normal('BackOff', message));
}

function imageProblem(container: SimulatedContainer): StartProblem | undefined {
  const { spec, rule, image: known } = container;
  const image = JSON.stringify(spec.image);
  if (!IMAGE_REFERENCE.test(spec.image ?? '')) {
    const message =
      `Failed to apply default image tag ${image}: ` +
      `couldn't parse image name ${image}: invalid reference format`;
    return withFailure('InvalidImageName', message, warning('InspectFailed', message));
  }
  if (rule?.action !== 'pull-error' && known?.kind !== 'missing') return undefined;
  if (spec.imagePullPolicy === 'Never') {
    const reason = 'ErrImageNeverPull';
    const message = `Container image ${image} is not present with pull policy of Never`;
    return withFailure(reason, message, warning(reason, message));
  }
  const notFound = `failed to pull and unpack image ${image}: not found`;
  const other = known?.kind === 'missing' ? known.otherVersion : undefined;
  const hint = other === undefined ? '' : `, but ${other} is loaded`;
  const cause =
    rule?.action === 'pull-error'
      ? (rule.message ?? notFound)
      : `${notFound}: it is neither loaded nor mapped${hint}`;
  if (hasFailedPull(container)) return pullProblem('ImagePullBackOff', spec.image ?? '', cause);
  const pulling = normal('Pulling', `Pulling image ${image}`);
  const failure = failed(`Failed to pull image ${image}: ${cause}`);
  return withFailure('ErrImagePull', cause, pulling, failure);
}

function withFailure(reason: string, message: string, ...events: PodEvent[]): StartProblem {
  return { reason, message, events: [...events, failed(`Error: ${reason}`)] };
}

/** No process starts in less than 1Mi. The usual cause is the suffix `m`: thousandths. */
function memoryProblem({ spec }: SimulatedContainer): StartProblem | undefined {
  const limit = amountsAt(spec.resources, 'limits').get('memory')?.nanos ?? 0n;
  if (limit === 0n || limit >= pieces(2 ** 20).nanos) return undefined;
  const message = 'container init was OOM-killed (memory limit too low?)';
  return { reason: 'RunContainerError', message, events: [failed(`Error: ${message}`)] };
}

/** Names the unset variables of a `subPathExpr`. With `envFrom` they are unknown, so it passes. */
function subPathProblem({ spec }: SimulatedContainer): string | undefined {
  const { env = [], envFrom = [], volumeMounts = [] } = spec;
  if (envFrom.length > 0) return undefined;
  const isSet = (name: string): boolean =>
    SERVICE_VARIABLE.test(name) ||
    env.some((each) => each.name === name && (each.value ?? each.valueFrom ?? '') !== '');
  const missing = volumeMounts
    .flatMap(({ subPathExpr = '' }) => [...subPathExpr.matchAll(/\$\$|\$\(([^)]*)\)/g)])
    .flatMap(([, name]) => (name === undefined || isSet(name) ? [] : [name]));
  return missing.length === 0 ? undefined : `missing value for ${missing.join(', ')}`;
}

/** Only literal values and the Pod's fields are known here. Other references stay unexpanded. */
function expandedPathProblem({ pod, spec }: SimulatedContainer): string | undefined {
  const expressions = (spec.volumeMounts ?? []).flatMap(({ subPathExpr }) => subPathExpr ?? []);
  if (expressions.length === 0) return undefined;
  const known = new Map<string, string>();
  for (const { name, value = '', valueFrom } of spec.env ?? []) {
    const field = valueFrom?.fieldRef;
    const text = field === undefined ? expand(value, known) : fieldValue(pod, field.fieldPath);
    if (text === '') known.delete(name);
    else known.set(name, text);
  }
  return expressions.flatMap((each) => escapeProblem(expand(each, known)) ?? [])[0];
}

function userProblem({ pod, spec, image }: SimulatedContainer): string | undefined {
  const { runAsNonRoot, runAsUser } = { ...pod.spec.securityContext, ...spec.securityContext };
  if (runAsNonRoot !== true) return undefined;
  const subject = `(pod: "${podLabel(pod)}", container: ${spec.name})`;
  if (runAsUser === 0) return `container's runAsUser breaks non-root policy ${subject}`;
  if (runAsUser !== undefined || image?.kind !== 'loaded') return undefined;
  const [user = ''] = image.user.split(':');
  if (/^0*$/.test(user)) return `container has runAsNonRoot and image will run as root ${subject}`;
  if (/^\d+$/.test(user)) return undefined;
  return `container has runAsNonRoot and image has non-numeric user (${user}), cannot verify user is non-root ${subject}`;
}

function failed(message: string): PodEvent {
  return { type: 'warning', reason: 'Failed', message };
}
