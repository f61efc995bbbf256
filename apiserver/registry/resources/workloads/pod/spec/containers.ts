/** Regular, init and ephemeral containers (k8s: core/validation). */
import { duplicateField, notFoundField } from '../../../../../machinery/field-error';
import { listAt, numberAt, objectsAt, textAt } from '../../../../../machinery/fields';
import type { Json, JsonObject } from '../../../../../machinery/object';
import {
  all,
  collect,
  distinct,
  each,
  eachUnindexed,
  fields,
  forbiddenIfSet,
  isRepeat,
  misplaced,
  oneOf,
  optional,
  present,
  required,
  textThat,
  when,
  type FieldErrors,
  type ObjectCheck,
} from '../../../validation/check';
import { dnsLabel, portName, portNumber } from '../../../validation/formats';
import { containerResourceName, resourceRequirements } from '../../../validation/quantities';
import { env, envFrom } from './environment';
import { blockDeviceErrors, mountErrors } from './mounts';
import { perOptions, type PodOptions } from './options';
import { probeErrors } from './probes';
import { claimReferenceErrors, type PodClaims } from './resource-claims';
import { containerRestarts, initContainerRestarts } from './restart-rules';
import { containerSecurityContext } from './security';

/** What a container is validated against. */
export interface ContainerContext {
  readonly options: PodOptions;
  readonly spec: JsonObject;
  readonly claims: PodClaims;
  /** The valid volumes of the pod by name. */
  readonly volumes: ReadonlyMap<string, JsonObject>;
}

/** The protocols of ports. */
export const protocol = required(oneOf('SCTP', 'TCP', 'UDP'));

/** Rejects white space around an image. Applies to pods only, not to templates. */
export const trimmedImage = fields({
  image: textThat(
    (image) => image === image.trim(),
    'must not have leading or trailing whitespace',
  ),
});

const resizePolicy = optional(
  all(
    (value, at) =>
      distinct()(
        listAt(value).map((policy) => textAt(policy, 'resourceName')),
        at,
      ),
    eachUnindexed(misplaced('resourceName', required(oneOf('cpu', 'memory')))),
    eachUnindexed(misplaced('restartPolicy', required(oneOf('NotRequired', 'RestartContainer')))),
  ),
);

const resizesWithoutRestart = fields({
  resizePolicy: eachUnindexed(
    misplaced(
      'restartPolicy',
      textThat(
        (policy) => policy === 'NotRequired',
        "must be 'NotRequired' when pod `restartPolicy` is 'Never'",
      ),
    ),
  ),
});

const beforeMounts = fields({
  name: required(dnsLabel),
  image: required(),
  terminationMessagePolicy: required(oneOf('File', 'FallbackToLogsOnError')),
  ports: all(
    each(
      fields({
        name: portName,
        containerPort: required(portNumber),
        hostPort: present(portNumber),
        protocol,
      }),
    ),
    distinct('name'),
  ),
  env,
  envFrom,
});

const afterMounts = fields({
  imagePullPolicy: required(oneOf('Always', 'IfNotPresent', 'Never')),
  resources: resourceRequirements(containerResourceName),
  resizePolicy,
  securityContext: containerSecurityContext,
});

function commonErrors(
  container: JsonObject,
  at: string,
  { spec, volumes, claims }: ContainerContext,
): FieldErrors {
  return [
    ...beforeMounts(container, at),
    ...mountErrors(container, at, volumes),
    ...blockDeviceErrors(container, at, volumes),
    ...afterMounts(container, at),
    ...claimReferenceErrors(container, at, claims),
    ...(spec['restartPolicy'] === 'Never' ? resizesWithoutRestart(container, at) : []),
  ];
}

const sidecarsOnly = forbiddenIfSet(
  'may not be set for init containers without restartPolicy=Always',
);

const withoutRestart = fields({
  restartPolicy: textThat(
    (policy) => policy !== 'RestartContainer',
    "must not be set to 'RestartContainer' for non-sidecar initContainers",
  ),
});

const runsToCompletion = perOptions(({ gates }) =>
  fields({
    lifecycle: sidecarsOnly,
    livenessProbe: sidecarsOnly,
    readinessProbe: sidecarsOnly,
    startupProbe: sidecarsOnly,
    resizePolicy: each(when(() => gates.isEnabled('InitResizePolicyValidation'), withoutRestart)),
  }),
);

const notEphemeral = forbiddenIfSet('cannot be set for an Ephemeral Container');

const ephemeralFields = all(
  trimmedImage,
  fields({
    ports: notEphemeral,
    resources: when((resources) => Object.keys(resources).length > 0, notEphemeral),
    resizePolicy: notEphemeral,
    restartPolicy: notEphemeral,
    restartPolicyRules: notEphemeral,
    livenessProbe: notEphemeral,
    readinessProbe: notEphemeral,
    startupProbe: notEphemeral,
    lifecycle: notEphemeral,
    volumeMounts: each(fields({ subPath: notEphemeral, subPathExpr: notEphemeral })),
  }),
);

/** Errors of all containers of the spec at `at`. */
export function containerErrors(context: ContainerContext, at: string): FieldErrors {
  const { spec, options } = context;
  const { gates } = options;
  const graceSeconds = numberAt(spec, 'terminationGracePeriodSeconds') ?? 0;
  const names = new Set<string>();
  const errorsOf = (list: string, check: ObjectCheck): FieldErrors =>
    collect(objectsAt(spec, list), (container, i) => {
      const path = `${at}.${list}[${i}]`;
      const name = textAt(container, 'name');
      return [
        ...commonErrors(container, path, context),
        ...(isRepeat(names, name) ? [duplicateField(`${path}.name`, name)] : []),
        ...check(container, path),
      ];
    });
  const errors = [
    ...required()(spec['containers'], `${at}.containers`),
    ...errorsOf('containers', (container, path) => [
      ...probeErrors(container, path, graceSeconds, gates),
      ...containerRestarts(options)(container, path),
    ]),
    ...hostPortErrors(listAt(spec, 'containers'), `${at}.containers`),
    ...errorsOf('initContainers', (container, path) => [
      ...initContainerRestarts(options)(container, path),
      // They run one at a time, so their ports conflict only within each.
      ...hostPortErrors([container], `${at}.initContainers`),
      ...(container['restartPolicy'] === 'Always'
        ? probeErrors(container, path, graceSeconds, gates)
        : runsToCompletion(options)(container, path)),
    ]),
  ];
  if (spec['ephemeralContainers'] === undefined) return errors;
  const targets = new Set(names);
  const targetContainerName = present((name, path) =>
    targets.has(textAt(name)) ? [] : [notFoundField(path, textAt(name))],
  );
  return [
    ...errors,
    ...errorsOf('ephemeralContainers', all(fields({ targetContainerName }), ephemeralFields)),
  ];
}

function hostPortErrors(containers: readonly Json[], at: string): FieldErrors {
  const seen = new Set<string>();
  return collect(containers, (container, i) =>
    collect(listAt(container, 'ports'), (port, j) => {
      const hostPort = numberAt(port, 'hostPort') ?? 0;
      if (hostPort === 0) return [];
      const key = `${textAt(port, 'protocol')}/${textAt(port, 'hostIP')}/${hostPort}`;
      return isRepeat(seen, key) ? [duplicateField(`${at}[${i}].ports[${j}].hostPort`, key)] : [];
    }),
  );
}
