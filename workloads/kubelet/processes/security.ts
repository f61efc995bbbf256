/** Merges the security contexts of a Pod and its container. Pure. */
import type { Container, Pod } from '../../../apiserver/controllers';
import { CAPABILITIES } from '../../capabilities';
import type { ContainerSecurity } from '../../pod-runtime';

/** The capabilities that containerd gives to root. No other can be added. */
export const DEFAULT_CAPABILITIES: readonly string[] = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'NET_RAW',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
];

/** The highest user or group that a Pod names. */
export function highestIdOf(pod: Pod): number {
  const { initContainers = [], containers } = pod.spec;
  const ids = [...initContainers, ...containers].flatMap((container) => {
    const { runAsUser = 0, runAsGroup = 0, groups = [] } = securityOf(pod, container);
    return [runAsUser, runAsGroup, ...groups];
  });
  return Math.max(0, ...ids);
}

/** The container's fields take precedence. */
export function securityOf(pod: Pod, container: Container): ContainerSecurity {
  const context = { ...pod.spec.securityContext, ...container.securityContext };
  const { runAsUser, runAsGroup, runAsNonRoot, fsGroup, supplementalGroups = [] } = context;
  const has = (list: 'add' | 'drop', name: string): boolean =>
    context.capabilities?.[list]?.some((each) => each.toUpperCase() === name) === true;
  const isImplied = (name: string): boolean =>
    !has('drop', 'ALL') && (has('add', 'ALL') || DEFAULT_CAPABILITIES.includes(name));
  const isKept = (name: string): boolean =>
    context.privileged === true || (!has('drop', name) && (has('add', name) || isImplied(name)));
  return {
    runAsUser,
    runAsGroup,
    runAsNonRoot,
    fsGroup,
    groups: [fsGroup ?? [], supplementalGroups].flat(),
    hasStrictGroups: context.supplementalGroupsPolicy === 'Strict',
    capabilities: DEFAULT_CAPABILITIES.filter(isKept),
    boundingSet: CAPABILITIES.filter(isKept),
    isPrivileged: context.privileged,
    allowPrivilegeEscalation: context.allowPrivilegeEscalation,
    isRootReadOnly: context.readOnlyRootFilesystem,
  };
}
