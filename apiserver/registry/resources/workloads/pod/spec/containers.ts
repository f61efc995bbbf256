/** Containers of pods and pod templates (k8s: core/validation). */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  notFoundField,
  requiredField,
} from '../../../../../machinery/field-error';
import { isTrueAt, listAt, numberAt, textAt, valueAt } from '../../../../../machinery/fields';
import type { Json, JsonObject } from '../../../../../machinery/object';
import {
  all,
  atLeast,
  distinct,
  each,
  fields,
  object,
  oneOf,
  present,
  required,
  text,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import {
  configKeyProblems,
  descendingPath,
  dnsLabel,
  dnsSubdomain,
  environmentName,
  headerName,
  portName,
  portNumber,
  portNumberOrName,
} from '../../../validation/formats';
import { containerResourceName, resourceRequirements } from '../../../validation/quantities';
import { containerResourceReference, fieldReference } from './downward-api';
import { containerSecurityContext } from './security';

/** What a container is judged against, beyond itself. */
export interface ContainerContext {
  /** The valid volumes of the pod by name. */
  readonly volumes: ReadonlyMap<string, JsonObject>;
  /** Names of the pod's `resourceClaims`. */
  readonly claims: readonly string[];
  /** `spec.terminationGracePeriodSeconds` */
  readonly graceSeconds: number;
}

/** The protocols of ports. */
export const protocol = required(oneOf('SCTP', 'TCP', 'UDP'));

const ports = all(
  each(
    fields({
      name: portName,
      containerPort: required(portNumber),
      hostPort: present(portNumber),
      protocol,
    }),
  ),
  distinct('name'),
);

const keySelector = fields({ name: dnsSubdomain, key: required(text(configKeyProblems)) });

const valueSources: Readonly<Record<string, Check>> = {
  fieldRef: fieldReference(
    ...['metadata.name', 'metadata.namespace', 'metadata.uid', 'spec.nodeName'],
    ...['spec.serviceAccountName', 'status.hostIP', 'status.hostIPs', 'status.podIP'],
    'status.podIPs',
  ),
  resourceFieldRef: containerResourceReference({ needsContainer: false }),
  configMapKeyRef: keySelector,
  secretKeyRef: keySelector,
  fileKeyRef: all(),
};

const variable = all(
  fields({ name: required(environmentName), valueFrom: fields(valueSources) }),
  object((found, at) => {
    const source = valueAt(found, 'valueFrom');
    if (source === undefined) return [];
    const count = Object.keys(valueSources).filter((name) => valueAt(source, name) !== undefined);
    const refuse = (detail: string): FieldErrors => [invalidField(`${at}.valueFrom`, '', detail)];
    if (count.length === 0) {
      return refuse(
        'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or `secretKeyRef`',
      );
    }
    if (textAt(found, 'value') !== '') {
      return refuse('may not be specified when `value` is not empty');
    }
    return count.length > 1 ? refuse('may not have more than one field specified at a time') : [];
  }),
);

const namedSource = fields({ name: required(dnsSubdomain) });

const variables: Check = (value, at) => [
  ...each(fields({ prefix: environmentName, configMapRef: namedSource, secretRef: namedSource }))(
    value,
    at,
  ),
  ...listAt(value).flatMap((source) => {
    const count = ['configMapRef', 'secretRef'].filter((name) => valueAt(source, name)).length;
    if (count === 1) return [];
    const detail =
      count === 0
        ? 'must specify one of: `configMapRef` or `secretRef`'
        : 'may not have more than one field specified at a time';
    return [invalidField(at, '', detail)];
  }),
];

/** Where volumes are mounted: known ones, each place once. */
function mounts(container: JsonObject, context: ContainerContext): Check {
  const devices = new Set(listAt(container, 'volumeDevices').map((each) => textAt(each, 'name')));
  const paths = new Set<string>();
  const mount = object((found, at) => {
    const [name, path] = [textAt(found, 'name'), textAt(found, 'mountPath')];
    const errors = [...required()(name, `${at}.name`)];
    if (!context.volumes.has(name)) errors.push(notFoundField(`${at}.name`, name));
    errors.push(...required()(path, `${at}.mountPath`));
    if (paths.has(path)) errors.push(invalidField(`${at}.mountPath`, path, 'must be unique'));
    paths.add(path);
    if (devices.has(name)) {
      errors.push(invalidField(`${at}.name`, name, 'must not already exist in volumeDevices'));
    }
    return errors;
  });
  const isPrivileged = isTrueAt(container, 'securityContext', 'privileged');
  return (value, at) => [
    ...each(mount)(value, at),
    // k8s names the list where a mount's own options are wrong.
    ...listAt(value).flatMap((found) => mountOptionErrors(found, at, isPrivileged)),
  ];
}

const propagation = oneOf('Bidirectional', 'HostToContainer', 'None');

function mountOptionErrors(mount: Json, at: string, isPrivileged: boolean): FieldErrors {
  const mode = textAt(mount, 'mountPropagation');
  const detail = 'Bidirectional mount propagation is available only to privileged containers';
  return [
    ...descendingPath(valueAt(mount, 'subPath'), `${at}.subPath`),
    ...descendingPath(valueAt(mount, 'subPathExpr'), `${at}.subPathExpr`),
    ...propagation(valueAt(mount, 'mountPropagation'), `${at}.mountPropagation`),
    ...(mode === 'Bidirectional' && !isPrivileged
      ? [forbiddenField(`${at}.mountPropagation`, detail)]
      : []),
  ];
}

function devices(context: ContainerContext): Check {
  const device = object((found, at) => {
    const name = textAt(found, 'name');
    const volume = context.volumes.get(name);
    const detail =
      'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode';
    const isClaim = volume?.['persistentVolumeClaim'] ?? volume?.['ephemeral'];
    return [
      ...required()(name, `${at}.name`),
      ...(volume === undefined ? [notFoundField(`${at}.name`, name)] : []),
      ...(volume !== undefined && isClaim === undefined
        ? [invalidField(`${at}.name`, name, detail)]
        : []),
      ...required()(found['devicePath'], `${at}.devicePath`),
    ];
  });
  return each(device);
}

const httpGet = all(
  fields({
    path: required(),
    port: portNumberOrName,
    scheme: oneOf('HTTP', 'HTTPS'),
  }),
  object((action, at) =>
    listAt(action, 'httpHeaders').flatMap((header) =>
      headerName(valueAt(header, 'name'), `${at}.httpHeaders`),
    ),
  ),
);

/** What is done to a container: exactly one thing. */
function handler(context: ContainerContext): Check {
  const limit = context.graceSeconds;
  const sleepDetail =
    'must be non-negative and less than terminationGracePeriodSeconds ' + `(${String(limit)})`;
  const actions: Readonly<Record<string, Check>> = {
    exec: fields({ command: required() }),
    httpGet,
    tcpSocket: fields({ port: portNumberOrName }),
    grpc: fields({ port: portNumberOrName }),
    sleep: (value, at) => {
      const seconds = numberAt(value, 'seconds') ?? 0;
      return seconds < 0 || seconds > limit ? [invalidField(at, seconds, sleepDetail)] : [];
    },
  };
  return object((found, at) => {
    const [first, ...others] = Object.keys(actions).filter((name) => valueAt(found, name));
    if (first === undefined) return [requiredField(at, 'must specify a handler type')];
    return [
      ...(actions[first] ?? all())(found[first], `${at}.${first}`),
      ...others.map((name) =>
        forbiddenField(`${at}.${name}`, 'may not specify more than 1 handler type'),
      ),
    ];
  });
}

const probeNumbers = fields({
  initialDelaySeconds: atLeast(0),
  timeoutSeconds: atLeast(0),
  periodSeconds: atLeast(0),
  successThreshold: atLeast(0),
  failureThreshold: atLeast(0),
});

const succeedsOnce = fields({
  successThreshold: (value, at) =>
    numberAt(value) === 1 ? [] : [invalidField(at, value ?? 0, 'must be 1')],
});

/** Probes and hooks of containers that run for as long as the pod does. */
export function livingErrors(
  container: JsonObject,
  at: string,
  context: ContainerContext,
): FieldErrors {
  const action = handler(context);
  const probe = all(action, probeNumbers);
  const noGrace = object((found, place) => {
    const grace = found['terminationGracePeriodSeconds'];
    const detail = 'must not be set for readinessProbes';
    if (grace === undefined) return [];
    return [invalidField(`${place}.terminationGracePeriodSeconds`, grace, detail)];
  });
  return fields({
    lifecycle: fields({ postStart: action, preStop: action }),
    livenessProbe: all(probe, succeedsOnce),
    readinessProbe: all(probe, noGrace),
    startupProbe: all(probe, succeedsOnce),
  })(container, at);
}

const resources = resourceRequirements(containerResourceName);

function claimErrors(container: JsonObject, at: string, { claims }: ContainerContext): FieldErrors {
  return listAt(container, 'resources', 'claims').flatMap((claim, i) => {
    const [name, place] = [textAt(claim, 'name'), `${at}[${String(i)}]`];
    if (name === '') return [requiredField(place, '')];
    if (claims.includes(name)) return [];
    const { message, ...error } = notFoundField(place, name);
    const known = claims.length === 0 ? ' which is empty' : `: ${claims.toSorted().join(', ')}`;
    const detail = `must be one of the names in pod.spec.resourceClaims${known}`;
    return [{ ...error, message: `${message}: ${detail}` }];
  });
}

const resizePolicy = each(
  fields({
    resourceName: required(oneOf('cpu', 'memory')),
    restartPolicy: required(oneOf('NotRequired', 'RestartContainer')),
  }),
);

/** What holds for containers of all sorts. */
export function containerErrors(
  container: JsonObject,
  at: string,
  context: ContainerContext,
): FieldErrors {
  return [
    ...fields({
      name: required(dnsLabel),
      image: required(),
      terminationMessagePolicy: required(oneOf('File', 'FallbackToLogsOnError')),
      ports,
      env: each(variable),
      envFrom: variables,
      volumeMounts: mounts(container, context),
      volumeDevices: devices(context),
      imagePullPolicy: required(oneOf('Always', 'IfNotPresent', 'Never')),
      resources,
    })(container, at),
    ...claimErrors(container, `${at}.resources.claims`, context),
    ...fields({ resizePolicy, securityContext: containerSecurityContext })(container, at),
  ];
}

/** No two containers of a node's pod listen at the same port of the node. */
export function hostPortErrors(containers: readonly Json[], at: string): FieldErrors {
  const seen = new Set<string>();
  return containers.flatMap((container, i) =>
    listAt(container, 'ports').flatMap((port, j) => {
      const number = numberAt(port, 'hostPort') ?? 0;
      if (number === 0) return [];
      const place = `${textAt(port, 'protocol')}/${textAt(port, 'hostIP')}/${String(number)}`;
      const isTaken = seen.has(place);
      seen.add(place);
      const path = `${at}[${String(i)}].ports[${String(j)}].hostPort`;
      return isTaken ? [duplicateField(path, place)] : [];
    }),
  );
}
