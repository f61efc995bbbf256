/** Security contexts and user namespaces of pods and containers (k8s: core/validation). */
import type { FeatureGates } from '../../../../../features';
import type { FieldName } from '../../../../../machinery/field-names';
import { listAt } from '../../../../../machinery/fields';
import {
  all,
  distinct,
  each,
  fields,
  forbidden,
  invalidIfSet,
  maxBytes,
  misplaced,
  object,
  oneOf,
  required,
  requiredPointer,
  textThat,
  untilError,
  when,
  type Check,
} from '../../../validation/check';
import { descendingPath, unixId } from '../../../validation/formats';
import { everyContainer } from '../container-lists';
import { windowsOptions } from './operating-system';
import { perOptions, type PodOptions } from './options';

const profileType = (field: string): Check =>
  fields({
    type: required(
      oneOf('Localhost', 'RuntimeDefault', 'Unconfined'),
      `type is required when ${field} is set`,
    ),
  });

/** `localhostProfile` goes with the type Localhost alone. */
function localProfile(subject: string, check: Check): Check {
  const condition = `when ${subject} type is Localhost`;
  const local = fields({
    localhostProfile: untilError(requiredPointer(`must be set ${condition}`), check),
  });
  const other = fields({ localhostProfile: invalidIfSet(`can only be set ${condition}`) });
  return object((profile, at) => (profile['type'] === 'Localhost' ? local : other)(profile, at));
}

const seccompProfile = all(
  profileType('seccompProfile'),
  localProfile('seccomp', descendingPath),
  when(
    ({ type }) => type !== 'OCI',
    fields({ oci: invalidIfSet('may only be specified when `type` is "OCI"') }),
  ),
);

const appArmorName = required(
  all(
    textThat((name) => name === name.trim(), 'must not be padded with whitespace'),
    maxBytes(4095),
  ),
  'must be set when AppArmor type is Localhost',
);

export const appArmorProfile = untilError(
  profileType('appArmorProfile'),
  localProfile('AppArmor', appArmorName),
);

const sysctlPattern = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$';
const sysctlExpression = new RegExp(sysctlPattern);
const sysctlName = textThat(
  (name) => name.length <= 253 && sysctlExpression.test(name),
  `must have at most 253 characters and match regex ${sysctlPattern}`,
);

const networkSysctls = /^net[./]/;
const ipcSysctls =
  /^(kernel[./](sem|shm(all|max|mni|_rmid_forced)?|msg(max|mnb|mni)?)$|fs\.mqueue\.|fs\/mqueue\/)/;

/** A pod may not tune a namespace that it shares with its node. */
function hostSysctls(field: FieldName, sysctls: RegExp): Check {
  const name = textThat(
    (found) => !sysctls.test(found),
    `may not be specified when '${field}' is true`,
  );
  return when(
    (spec) => spec[field] === true,
    fields({ securityContext: fields({ sysctls: each(fields({ name })) }) }),
  );
}

const podSecurityContext = fields({
  fsGroup: unixId,
  runAsUser: unixId,
  runAsGroup: unixId,
  supplementalGroups: each(unixId),
  sysctls: all(each(fields({ name: required(sysctlName) })), distinct('name')),
  fsGroupChangePolicy: oneOf('Always', 'OnRootMismatch'),
  seccompProfile,
  windowsOptions,
  appArmorProfile,
  supplementalGroupsPolicy: oneOf('Merge', 'Strict'),
});

function changePolicy({ allowsMountOption }: PodOptions): Check {
  return (policy, at) =>
    allowsMountOption && policy === 'MountOption' ? [] : oneOf('Recursive')(policy, at);
}

const sharedNamespaces = all(
  when(
    ({ hostPID, shareProcessNamespace }) => hostPID === true && shareProcessNamespace === true,
    misplaced(
      'shareProcessNamespace',
      invalidIfSet('ShareProcessNamespace and HostPID cannot both be enabled'),
      'securityContext.shareProcessNamespace',
    ),
  ),
  hostSysctls('hostNetwork', networkSysctls),
  hostSysctls('hostIPC', ipcSysctls),
);

/** Checks a pod spec's `securityContext`, also against the node's namespaces that it uses. */
export const podSecurity = perOptions((options) => {
  const seLinux = fields({ seLinuxChangePolicy: changePolicy(options) });
  return all(fields({ securityContext: all(podSecurityContext, seLinux) }), sharedNamespaces);
});

const escalates = (what: string): Check =>
  invalidIfSet(`cannot set \`allowPrivilegeEscalation\` to false and ${what}`);

export const containerSecurityContext = all(
  fields({
    runAsUser: unixId,
    runAsGroup: unixId,
    procMount: oneOf('Default', 'Unmasked'),
    seccompProfile,
  }),
  when(
    ({ allowPrivilegeEscalation }) => allowPrivilegeEscalation === false,
    when(({ privileged }) => privileged === true, escalates('`privileged` to true')),
    when(
      ({ capabilities }) => listAt(capabilities, 'add').includes('CAP_SYS_ADMIN'),
      escalates('`capabilities.Add` CAP_SYS_ADMIN'),
    ),
  ),
  fields({ windowsOptions, appArmorProfile }),
);

const needsHostUsers = forbidden('when `hostUsers` is false');

const withOwnUsers = all(
  fields({ hostNetwork: needsHostUsers }),
  misplaced('hostPID', needsHostUsers, 'HostPID'),
  misplaced('hostIPC', needsHostUsers, 'HostIPC'),
);
const withoutDevices = everyContainer(fields({ volumeDevices: needsHostUsers }));

const maskedProc = textThat(
  (type) => type !== 'Unmasked',
  '`hostUsers` must be false to use `Unmasked`',
);
const withHostUsers = everyContainer(
  fields({ securityContext: fields({ procMount: maskedProc }) }),
);

/** Checks a pod spec for what `hostUsers` allows. */
export function userNamespace(gates: FeatureGates): Check {
  const own = gates.isEnabled('UserNamespacesWithoutDevices')
    ? all(withOwnUsers, withoutDevices)
    : withOwnUsers;
  return object((spec, at) => (spec['hostUsers'] === false ? own : withHostUsers)(spec, at));
}
