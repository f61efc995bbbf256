/**
 * The checks of the standard `baseline`, which forbids known privilege escalations. k8s: Pod
 * Security Standards, with the same messages.
 */
import {
  isTrueAt,
  numberAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
  valueAt,
} from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import type { Check, Judge, Violation } from './check';
import {
  containersOf,
  containersThat,
  plural,
  quoted,
  settersOf,
  sorted,
  type CheckedPod,
} from './pod';

const appArmor: Judge = (pod) => {
  const typeOf = (context: JsonObject): string => textAt(context, 'appArmorProfile', 'type');
  const isBad = (context: JsonObject): boolean =>
    valueAt(context, 'appArmorProfile') !== undefined &&
    !['RuntimeDefault', 'Localhost'].includes(typeOf(context));
  const annotations = Object.entries(pod.annotations)
    .filter(([name]) => name.startsWith('container.apparmor.security.beta.kubernetes.io/'))
    .filter(([, value]) => !/^$|^runtime\/default$|^localhost\//.test(value))
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .sort();
  const setters = [
    settersOf(pod, isBad),
    annotations.length === 0 ? '' : plural('annotation', annotations.length),
  ].filter(Boolean);
  if (setters.length === 0) return undefined;
  const values = [...sorted(contextsOf(pod).filter(isBad).map(typeOf)), ...annotations];
  return {
    reason: plural('forbidden AppArmor profile', values.length),
    detail: `${setters.join(' and ')} must not set AppArmor profile type to ${quoted(values)}`,
  };
};

/** The security contexts of the pod and its containers. */
function contextsOf(pod: CheckedPod): readonly JsonObject[] {
  return [pod.spec, ...containersOf(pod)].map((owner) => objectAt(owner, 'securityContext'));
}

const DEFAULT_CAPABILITIES = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
];

/** Describes the containers that add capabilities beyond `allowed`, and those capabilities. */
export function addedCapabilities(pod: CheckedPod, allowed: readonly string[]): string {
  const added = (container: JsonObject): readonly string[] =>
    textsAt(container, 'securityContext', 'capabilities', 'add').filter(
      (name) => !allowed.includes(name),
    );
  const containers = containersThat(pod, (container) => added(container).length > 0);
  if (containers === '') return '';
  const names = quoted(sorted(containersOf(pod).flatMap(added)));
  return `${containers} must not include ${names} in securityContext.capabilities.add`;
}

const capabilities: Judge = (pod) => {
  const detail = addedCapabilities(pod, DEFAULT_CAPABILITIES);
  return detail === '' ? undefined : { reason: 'non-default capabilities', detail };
};

const hostNamespaces: Judge = ({ spec }) => {
  const shared = ['hostNetwork', 'hostPID', 'hostIPC'].filter((name) => isTrueAt(spec, name));
  if (shared.length === 0) return undefined;
  return { reason: 'host namespaces', detail: shared.map((name) => `${name}=true`).join(', ') };
};

const hostPathVolumes: Judge = ({ spec }) => {
  const names = objectsAt(spec, 'volumes')
    .filter((volume) => valueAt(volume, 'hostPath') !== undefined)
    .map((volume) => textAt(volume, 'name'));
  if (names.length === 0) return undefined;
  const detail = `${plural('volume', names.length)} ${quoted(names)}`;
  return { reason: 'hostPath volumes', detail };
};

const hostPorts: Judge = (pod) => {
  const portsOf = (container: JsonObject): readonly string[] =>
    objectsAt(container, 'ports')
      .map((port) => String(numberAt(port, 'hostPort') ?? 0))
      .filter((port) => port !== '0');
  const ports = sorted(containersOf(pod).flatMap(portsOf));
  const what = `${plural('hostPort', ports.length)} ${ports.join(', ')}`;
  return used(pod, (container) => portsOf(container).length > 0, { reason: 'hostPort', what });
};

/** The violation `containers "a", "b" use …`; undefined if no container satisfies `isUser`. */
function used(
  pod: CheckedPod,
  isUser: (container: JsonObject) => boolean,
  { reason, what }: { readonly reason: string; readonly what: string },
): Violation | undefined {
  const containers = containersThat(pod, isUser);
  if (containers === '') return undefined;
  const verb = containersOf(pod).filter(isUser).length === 1 ? 'uses' : 'use';
  return { reason, detail: `${containers} ${verb} ${what}` };
}

const PROBES = [['livenessProbe'], ['readinessProbe'], ['startupProbe']];
const HOOKS = [
  ['lifecycle', 'postStart'],
  ['lifecycle', 'preStop'],
];

const probeHosts: Judge = (pod) => {
  const hostsOf = (container: JsonObject): readonly string[] =>
    [...PROBES, ...HOOKS]
      .flatMap((path) => ['httpGet', 'tcpSocket'].map((how) => [...path, how, 'host']))
      .map((path) => textAt(container, ...path))
      .filter(Boolean);
  const hosts = sorted(containersOf(pod).flatMap(hostsOf));
  const what = `${plural('probe or lifecycle host', hosts.length)} ${quoted(hosts)}`;
  const reason = 'probe or lifecycle host';
  return used(pod, (container) => hostsOf(container).length > 0, { reason, what });
};

const privileged: Judge = (pod) => {
  const isPrivileged = (each: JsonObject): boolean =>
    isTrueAt(each, 'securityContext', 'privileged');
  const containers = containersThat(pod, isPrivileged);
  if (containers === '') return undefined;
  const detail = `${containers} must not set securityContext.privileged=true`;
  return { reason: 'privileged', detail };
};

/** Requires the default masking of /proc. */
export const procMount: Judge = (pod) => {
  const mountOf = (each: JsonObject): string => textAt(each, 'securityContext', 'procMount');
  const isBad = (each: JsonObject): boolean => !['', 'Default'].includes(mountOf(each));
  const containers = containersThat(pod, isBad);
  if (containers === '') return undefined;
  const values = quoted(sorted(containersOf(pod).filter(isBad).map(mountOf)));
  const detail = `${containers} must not set securityContext.procMount to ${values}`;
  return { reason: 'procMount', detail };
};

/** Skips a check for pods with their own user namespace (`hostUsers: false`). */
export function unlessOwnUsers(judge: Judge): Judge {
  return (pod) => (valueAt(pod.spec, 'hostUsers') === false ? undefined : judge(pod));
}

const SELINUX_TYPES = ['', 'container_t', 'container_init_t', 'container_kvm_t'];

function seLinux(types: readonly string[]): Judge {
  return (pod) => {
    const optionsOf = (context: JsonObject): JsonObject => objectAt(context, 'seLinuxOptions');
    const hasType = (options: JsonObject): boolean => !types.includes(textAt(options, 'type'));
    const has = (name: string) => (options: JsonObject) => textAt(options, name) !== '';
    const isBad = (options: JsonObject): boolean =>
      hasType(options) || has('user')(options) || has('role')(options);
    const setters = settersOf(pod, (context) => isBad(optionsOf(context)));
    if (setters === '') return undefined;
    const all = contextsOf(pod).map(optionsOf);
    const bad = sorted(all.filter(hasType).map((options) => textAt(options, 'type')));
    const what = [
      bad.length === 0 ? '' : `${plural('type', bad.length)} ${quoted(bad)}`,
      all.some(has('user')) ? 'user may not be set' : '',
      all.some(has('role')) ? 'role may not be set' : '',
    ].filter(Boolean);
    const detail = `${setters} set forbidden securityContext.seLinuxOptions: ${what.join('; ')}`;
    return { reason: 'seLinuxOptions', detail };
  };
}

const SECCOMP = 'seccomp.security.alpha.kubernetes.io/';

/** Checks the annotations that preceded the `seccompProfile` field. */
const seccompAnnotations: Judge = (pod) => {
  const names = containersOf(pod).map((each) => `container.${SECCOMP}${textAt(each, 'name')}`);
  const bad = sorted([`${SECCOMP}pod`, ...names])
    .map((name) => [name, pod.annotations[name]] as const)
    .filter(([, value = 'localhost/']) => !/^(runtime|docker)\/default$|^localhost\//.test(value))
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  if (bad.length === 0) return undefined;
  const detail = `forbidden ${plural('annotation', bad.length)} ${bad.join(', ')}`;
  return { reason: 'seccompProfile', detail };
};

/** A seccomp profile, if set, must be RuntimeDefault or Localhost. */
export const seccomp: Judge = (pod) => {
  const typeOf = (context: JsonObject): string => textAt(context, 'seccompProfile', 'type');
  const isBad = (context: JsonObject): boolean =>
    valueAt(context, 'seccompProfile') !== undefined &&
    !['RuntimeDefault', 'Localhost'].includes(typeOf(context));
  const setters = settersOf(pod, isBad);
  if (setters === '') return undefined;
  const values = quoted(sorted(contextsOf(pod).filter(isBad).map(typeOf)));
  const detail = `${setters} must not set securityContext.seccompProfile.type to ${values}`;
  return { reason: 'seccompProfile', detail };
};

const SYSCTLS: readonly (readonly [minor: number, names: readonly string[]])[] = [
  [
    0,
    [
      'kernel.shm_rmid_forced',
      'net.ipv4.ip_local_port_range',
      'net.ipv4.tcp_syncookies',
      'net.ipv4.ping_group_range',
      'net.ipv4.ip_unprivileged_port_start',
    ],
  ],
  [27, ['net.ipv4.ip_local_reserved_ports']],
  [
    29,
    ['time', 'intvl', 'probes']
      .map((what) => `net.ipv4.tcp_keepalive_${what}`)
      .concat('net.ipv4.tcp_fin_timeout'),
  ],
  [32, ['net.ipv4.tcp_rmem', 'net.ipv4.tcp_wmem']],
  [37, ['net.ipv4.tcp_slow_start_after_idle', 'net.ipv4.tcp_notsent_lowat']],
];

function sysctls(minor: number): Judge {
  const allowed = SYSCTLS.flatMap(([since, names]) => (since <= minor ? names : []));
  return ({ spec }) => {
    const bad = objectsAt(spec, 'securityContext', 'sysctls')
      .map((each) => textAt(each, 'name'))
      .filter((name) => !allowed.includes(name));
    if (bad.length === 0) return undefined;
    return { reason: 'forbidden sysctls', detail: bad.join(', ') };
  };
}

const windowsHostProcess: Judge = (pod) => {
  const setters = settersOf(pod, (context) => isTrueAt(context, 'windowsOptions', 'hostProcess'));
  if (setters === '') return undefined;
  const detail = `${setters} must not set securityContext.windowsOptions.hostProcess=true`;
  return { reason: 'hostProcess', detail };
};

/** In the order in which violations are reported. */
export const BASELINE: readonly Check[] = [
  { id: 'appArmorProfile', since: [[0, appArmor]] },
  { id: 'capabilities', since: [[0, capabilities]] },
  { id: 'hostNamespaces', since: [[0, hostNamespaces]] },
  { id: 'hostPathVolumes', since: [[0, hostPathVolumes]] },
  { id: 'hostPorts', since: [[0, hostPorts]] },
  { id: 'hostProbesAndHostLifecycle', since: [[34, probeHosts]] },
  { id: 'privileged', since: [[0, privileged]] },
  {
    id: 'procMount',
    since: [
      [0, procMount],
      [35, unlessOwnUsers(procMount)],
    ],
  },
  {
    id: 'seLinuxOptions',
    since: [
      [0, seLinux(SELINUX_TYPES)],
      [31, seLinux([...SELINUX_TYPES, 'container_engine_t'])],
    ],
  },
  {
    id: 'seccompProfile',
    since: [
      [0, seccompAnnotations],
      [19, seccomp],
    ],
  },
  { id: 'sysctls', since: SYSCTLS.map(([minor]) => [minor, sysctls(minor)] as const) },
  { id: 'windowsHostProcess', since: [[0, windowsHostProcess]] },
];
