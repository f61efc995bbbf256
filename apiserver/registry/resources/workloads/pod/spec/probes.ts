/** Probes and lifecycle hooks of containers (k8s: core/validation). */
import type { FeatureGates } from '../../../../../features';
import { forbiddenField, invalidField, requiredField } from '../../../../../machinery/field-error';
import { numberAt, objectAt } from '../../../../../machinery/fields';
import type { JsonObject } from '../../../../../machinery/object';
import {
  all,
  atLeast,
  collect,
  eachUnindexed,
  fields,
  invalidIfSet,
  misplaced,
  number,
  object,
  oneOf,
  optional,
  required,
  untilError,
  when,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { headerName, portNumberOrName } from '../../../validation/formats';

/** HTTP/2 is spoken only without TLS, and only to the pod itself. */
const cleartextHttp2 = when(
  ({ protocol }) => protocol === 'HTTP2',
  untilError(
    when(
      ({ scheme }) => scheme !== 'HTTP',
      fields({ protocol: invalidIfSet('is only supported with HTTP (H2C)') }),
    ),
    fields({ host: invalidIfSet('must be empty when `protocol` is "HTTP2"') }),
  ),
);

const actions: readonly (readonly [name: string, check: Check])[] = [
  ['exec', fields({ command: required() })],
  [
    'httpGet',
    all(
      fields({
        path: required(),
        port: portNumberOrName,
        scheme: oneOf('HTTP', 'HTTPS'),
        httpHeaders: eachUnindexed(misplaced('name', headerName)),
        protocol: oneOf('HTTP1', 'HTTP2'),
      }),
      cleartextHttp2,
    ),
  ],
  ['tcpSocket', fields({ port: portNumberOrName })],
  ['grpc', fields({ port: portNumberOrName, mode: oneOf('Plaintext', 'TLS') })],
  // Its limit depends on the pod: see sleepErrors.
  ['sleep', all()],
];

const handler = object((found, at) => {
  const given = actions.filter(([name]) => found[name] !== undefined);
  if (given.length === 0) return [requiredField(at, 'must specify a handler type')];
  return collect(given, ([name, check], i) =>
    i === 0
      ? check(found[name], `${at}.${name}`)
      : [forbiddenField(`${at}.${name}`, 'may not specify more than 1 handler type')],
  );
});

const probe = all(
  handler,
  fields({
    initialDelaySeconds: atLeast(0),
    timeoutSeconds: atLeast(0),
    periodSeconds: atLeast(0),
    successThreshold: atLeast(0),
    failureThreshold: atLeast(0),
    terminationGracePeriodSeconds: number((seconds) => seconds > 0, 'must be greater than 0'),
  }),
);

const restartingProbe = optional(
  all(probe, fields({ successThreshold: number((count) => count === 1, 'must be 1') })),
);

const probesAndHooks = fields({
  lifecycle: fields({ postStart: handler, preStop: handler }),
  livenessProbe: restartingProbe,
  readinessProbe: optional(
    all(
      probe,
      fields({
        terminationGracePeriodSeconds: invalidIfSet('must not be set for readinessProbes'),
      }),
    ),
  ),
  startupProbe: restartingProbe,
});

function sleepErrors(
  container: JsonObject,
  at: string,
  graceSeconds: number,
  gates: FeatureGates,
): FieldErrors {
  const allowsZero = gates.isEnabled('PodLifecycleSleepActionAllowZero');
  return collect(['postStart', 'preStop'], (hook) => {
    const found = objectAt(container, 'lifecycle', hook);
    const seconds = numberAt(found, 'sleep', 'seconds');
    if (seconds === undefined || Object.keys(found).length > 1) return [];
    if (seconds >= (allowsZero ? 0 : 1) && seconds <= graceSeconds) return [];
    const least = allowsZero ? 'non-negative' : 'greater than 0';
    const detail = `must be ${least} and less than terminationGracePeriodSeconds`;
    return [invalidField(`${at}.lifecycle.${hook}.sleep`, seconds, `${detail} (${graceSeconds})`)];
  });
}

/** Errors of the probes and hooks of a regular or sidecar container. */
export function probeErrors(
  container: JsonObject,
  at: string,
  graceSeconds: number,
  gates: FeatureGates,
): FieldErrors {
  return [...sleepErrors(container, at, graceSeconds, gates), ...probesAndHooks(container, at)];
}
