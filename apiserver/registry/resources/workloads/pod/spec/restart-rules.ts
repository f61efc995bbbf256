/** A container's own restart policy and rules (k8s: core/validation). */
import {
  all,
  alwaysOneOf,
  each,
  fields,
  forbidden,
  forbiddenIfSet,
  isUnset,
  maxItems,
  oneOf,
  required,
  requiredPointer,
  untilError,
  when,
} from '../../../validation/check';
import { perOptions } from './options';

const policyForRules = when(
  ({ restartPolicyRules }) => !isUnset(restartPolicyRules),
  fields({
    restartPolicy: requiredPointer('must specify restartPolicy when restart rules are used'),
  }),
);

const exitCodes = required(
  fields({ operator: alwaysOneOf('In', 'NotIn'), values: maxItems(255) }),
  'must be specified',
);

const restartRules = perOptions(({ gates }) => {
  const action = gates.isEnabled('RestartAllContainersOnContainerExits')
    ? alwaysOneOf('Restart', 'RestartAllContainers')
    : alwaysOneOf('Restart');
  return fields({
    restartPolicy: oneOf('Always', 'Never', 'OnFailure'),
    restartPolicyRules: all(maxItems(20), each(fields({ action, exitCodes }))),
  });
});

/** Checks a regular container. */
export const containerRestarts = perOptions((options) =>
  options.gates.isEnabled('ContainerRestartRules')
    ? all(policyForRules, restartRules(options))
    : fields({ restartPolicy: forbiddenIfSet('may not be set for non-init containers') }),
);

/** Checks an init container. */
export const initContainerRestarts = perOptions((options) => {
  const { gates } = options;
  if (!gates.isEnabled('ContainerRestartRules')) return fields({ restartPolicy: oneOf('Always') });
  const detail =
    'restartPolicyRules are not allowed for init containers with restart policy Always';
  return untilError(
    when(() => gates.isEnabled('InitContainerRestartRules'), policyForRules),
    when(
      ({ restartPolicy }) =>
        restartPolicy === 'Always' && !gates.isEnabled('RestartAllContainersOnContainerExits'),
      fields({ restartPolicyRules: forbidden(detail) }),
    ),
    when(({ restartPolicy }) => restartPolicy !== undefined, restartRules(options)),
  );
});
