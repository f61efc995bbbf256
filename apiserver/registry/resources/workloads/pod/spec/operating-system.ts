/** `spec.os`, the fields that each system lacks, and Windows' options (k8s: core/validation). */
import { invalidField, type FieldError } from '../../../../../machinery/field-error';
import type { FieldName } from '../../../../../machinery/field-names';
import { textAt, valueAt } from '../../../../../machinery/fields';
import type { Json, JsonObject } from '../../../../../machinery/object';
import {
  all,
  fields,
  forbiddenIfSet,
  misplaced,
  object,
  oneOf,
  required,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../../../validation/check';
import { dnsSubdomain } from '../../../validation/formats';
import { containersOf, everyContainer } from '../container-lists';

const netBiosName = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/;
const domainLabel = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i;

function* domainProblems(domain: string): Iterable<string> {
  if (Buffer.byteLength(domain) >= 256) yield 'Domain length must be under 256 characters';
  if (!netBiosName.test(domain) && !domain.split('.').every((label) => domainLabel.test(label))) {
    yield "Domain doesn't match the NetBios nor the DNS format";
  }
}

function* userProblems(user: string): Iterable<string> {
  if (user === '') yield 'User cannot be empty';
  if (Buffer.byteLength(user) > 104) yield 'User length must not be longer than 104 characters';
  if (/^[. ]+$/.test(user)) yield 'User cannot contain only periods or spaces';
  if (/["/\\:;|=,+*?<>@[\]]/.test(user)) {
    yield 'User cannot contain the following characters: "/\\:;|=,+*?<>@[]';
  }
}

/** `user` or `domain\user` */
const runAsUserName = text((name) => {
  if (name === '') return ['runAsUserName cannot be an empty string'];
  if (/(?=\p{ASCII})\p{Cc}/u.test(name)) return ['runAsUserName cannot contain control characters'];
  const [user = '', domain, ...more] = name.split('\\').reverse();
  if (more.length > 0) return ['runAsUserName cannot contain more than one backslash'];
  const problems = [...(domain === undefined ? [] : domainProblems(domain)), ...userProblems(user)];
  return problems.map((problem) => `runAsUserName's ${problem}`);
});

/** `windowsOptions` of a security context. */
export const windowsOptions = fields({
  gmsaCredentialSpecName: dnsSubdomain,
  gmsaCredentialSpec: all(
    textThat((spec) => spec !== '', 'gmsaCredentialSpec cannot be an empty string'),
    textThat(
      (spec) => Buffer.byteLength(spec) <= 64 * 1024,
      'gmsaCredentialSpec size must be under 64 KiB',
    ),
  ),
  runAsUserName,
});

const hostProcessOf = (owner: JsonObject): Json | undefined =>
  valueAt(owner, 'securityContext', 'windowsOptions', 'hostProcess');

/** Checks a pod spec: all its containers are host processes on the node's network, or none. */
export const hostProcesses = object((spec, at) => {
  const ofPod = hostProcessOf(spec);
  const containers = containersOf(spec, at);
  const errors: FieldError[] = [];
  let count = 0;
  for (const { container, path } of containers) {
    const own = hostProcessOf(container) ?? ofPod;
    if (own === true) count += 1;
    if (typeof ofPod !== 'boolean' || own === ofPod) continue;
    const detail = `pod hostProcess value must be identical if both are specified, was ${ofPod}`;
    errors.push(invalidField(`${path}.securityContext.windowsOptions.hostProcess`, own, detail));
  }
  if (count === 0) return errors;
  const condition = 'pod contains any hostProcess containers';
  if (count < containers.length) {
    const detail = `If ${condition} then all containers must be HostProcess containers`;
    errors.push(invalidField(at, '', detail));
  }
  if (spec['hostNetwork'] !== true) {
    errors.push(
      invalidField(`${at}.hostNetwork`, false, `hostNetwork must be true if ${condition}`),
    );
  }
  return errors;
});

const noWindowsOptions = fields({
  securityContext: fields({
    windowsOptions: forbiddenIfSet('windows options cannot be set for a linux pod'),
  }),
});

function linuxOnly(...names: readonly FieldName[]): Check {
  const check = forbiddenIfSet('cannot be set for a windows pod');
  return fields(Object.fromEntries(names.map((name) => [name, check])));
}

const ofBothContexts = linuxOnly(
  'appArmorProfile',
  'seLinuxOptions',
  'seccompProfile',
  'runAsUser',
  'runAsGroup',
);
const ofPodContext = linuxOnly(
  'fsGroup',
  'fsGroupChangePolicy',
  'sysctls',
  'supplementalGroups',
  'supplementalGroupsPolicy',
  'seLinuxChangePolicy',
);
const ofContainerContext = linuxOnly(
  'capabilities',
  'readOnlyRootFilesystem',
  'privileged',
  'allowPrivilegeEscalation',
  'procMount',
);

/** Whether a pod spec declares that it runs on Windows. */
export function isWindows(spec: Json | undefined): boolean {
  return textAt(spec, 'os', 'name') === 'windows';
}

/** Checks a pod spec against its `os`. */
export const operatingSystem = when(
  ({ os }) => os !== undefined,
  fields({
    os: untilError(fields({ name: required() }), misplaced('name', oneOf('linux', 'windows'))),
  }),
  when(
    ({ os }) => textAt(os, 'name') === 'linux',
    noWindowsOptions,
    everyContainer(noWindowsOptions),
  ),
  when(
    isWindows,
    linuxOnly('hostUsers', 'hostPID', 'hostIPC', 'shareProcessNamespace'),
    fields({ securityContext: all(ofBothContexts, ofPodContext) }),
    everyContainer(fields({ securityContext: all(ofBothContexts, ofContainerContext) })),
  ),
);
