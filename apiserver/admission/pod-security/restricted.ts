/**
 * The checks that the standard `restricted` adds to `baseline`: pods must explicitly give up
 * privileges. k8s: Pod Security Standards.
 */
import { numberAt, objectAt, objectsAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { addedCapabilities, procMount, seccomp, unlessOwnUsers } from './baseline';
import type { Check, Judge } from './check';
import { containersThat, plural, quoted, settersOf, sorted } from './pod';

/** Skips a check for pods that declare Windows as their OS, where these fields do not apply. */
function unlessWindows(judge: Judge): Judge {
  return (pod) => (textAt(pod.spec, 'os', 'name') === 'windows' ? undefined : judge(pod));
}

const privilegeEscalation: Judge = (pod) => {
  const containers = containersThat(
    pod,
    (container) => valueAt(container, 'securityContext', 'allowPrivilegeEscalation') !== false,
  );
  if (containers === '') return undefined;
  const detail = `${containers} must set securityContext.allowPrivilegeEscalation=false`;
  return { reason: 'allowPrivilegeEscalation != false', detail };
};

const capabilities: Judge = (pod) => {
  const keeping = containersThat(
    pod,
    (container) => !textsAt(container, 'securityContext', 'capabilities', 'drop').includes('ALL'),
  );
  const details = [
    keeping === '' ? '' : `${keeping} must set securityContext.capabilities.drop=["ALL"]`,
    addedCapabilities(pod, ['NET_BIND_SERVICE']),
  ].filter(Boolean);
  if (details.length === 0) return undefined;
  return { reason: 'unrestricted capabilities', detail: details.join('; ') };
};

const VOLUMES = [
  'configMap',
  'csi',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'image',
  'persistentVolumeClaim',
  'projected',
  'secret',
];

const volumes: Judge = ({ spec }) => {
  const bad = objectsAt(spec, 'volumes').filter(
    (volume) => !VOLUMES.some((type) => valueAt(volume, type) !== undefined),
  );
  if (bad.length === 0) return undefined;
  const names = `${plural('volume', bad.length)} ${quoted(bad.map((each) => textAt(each, 'name')))}`;
  const types = sorted(
    bad.map((each) => Object.keys(each).find((name) => name !== 'name') ?? 'unknown'),
  );
  const what = `${plural('restricted volume type', types.length)} ${quoted(types)}`;
  const detail = `${names} ${bad.length === 1 ? 'uses' : 'use'} ${what}`;
  return { reason: 'restricted volume types', detail };
};

const runAsNonRoot: Judge = (pod) => {
  const reason = 'runAsNonRoot != true';
  const asked = (context: JsonObject): unknown => valueAt(context, 'runAsNonRoot');
  const setters = settersOf(pod, (context) => asked(context) === false);
  if (setters !== '') {
    return { reason, detail: `${setters} must not set securityContext.runAsNonRoot=false` };
  }
  if (asked(objectAt(pod.spec, 'securityContext')) === true) return undefined;
  const silent = containersThat(
    pod,
    (container) => asked(objectAt(container, 'securityContext')) === undefined,
  );
  if (silent === '') return undefined;
  return { reason, detail: `pod or ${silent} must set securityContext.runAsNonRoot=true` };
};

const runAsUser: Judge = (pod) => {
  const setters = settersOf(pod, (context) => numberAt(context, 'runAsUser') === 0);
  if (setters === '') return undefined;
  return { reason: 'runAsUser=0', detail: `${setters} must not set runAsUser=0` };
};

/** Unlike in the baseline, every container must have a profile, its own or the pod's. */
const ownSeccomp: Judge = (pod) => {
  const violation = seccomp(pod);
  const isSet = (owner: JsonObject): boolean =>
    valueAt(owner, 'securityContext', 'seccompProfile') !== undefined;
  if (violation !== undefined || isSet(pod.spec)) return violation;
  const silent = containersThat(pod, (container) => !isSet(container));
  if (silent === '') return undefined;
  const types = '"RuntimeDefault" or "Localhost"';
  const detail = `pod or ${silent} must set securityContext.seccompProfile.type to ${types}`;
  return { reason: 'seccompProfile', detail };
};

/** In the order in which violations are reported, after those of the baseline. */
export const RESTRICTED: readonly Check[] = [
  {
    id: 'allowPrivilegeEscalation',
    since: [
      [8, privilegeEscalation],
      [25, unlessWindows(privilegeEscalation)],
    ],
  },
  {
    id: 'capabilities_restricted',
    replaces: 'capabilities',
    since: [
      [22, capabilities],
      [25, unlessWindows(capabilities)],
    ],
  },
  { id: 'procMount_restricted', replaces: 'procMount', since: [[35, procMount]] },
  { id: 'restrictedVolumes', replaces: 'hostPathVolumes', since: [[0, volumes]] },
  {
    id: 'runAsNonRoot',
    since: [
      [0, runAsNonRoot],
      [35, unlessOwnUsers(runAsNonRoot)],
    ],
  },
  {
    id: 'runAsUser',
    since: [
      [23, runAsUser],
      [35, unlessOwnUsers(runAsUser)],
    ],
  },
  {
    id: 'seccompProfile_restricted',
    replaces: 'seccompProfile',
    since: [
      [19, ownSeccomp],
      [25, unlessWindows(ownSeccomp)],
    ],
  },
];
