/**
 * What each field of a Pod's spec means to a container that runs: it is honoured, irrelevant, or
 * reported by an Event. A test compares this table with the schema, so a new field needs a verdict.
 * Pure.
 */
import type { Container, Pod } from '../../../apiserver/controllers';
import type { PodRuntime } from '../../pod-runtime';
import { DEFAULT_CAPABILITIES, securityOf } from './security';

/** A container that runs. */
export interface Subject {
  readonly pod: Pod;
  readonly container: Container;
  readonly level: PodRuntime['level'];
  readonly isLoaded: boolean;
  readonly hasRealUsers?: boolean;
  /** Whether an image is loaded, for a volume. */
  readonly hasImage?: (name: string) => boolean;
  /** Whether the server pulls images. */
  readonly pulls?: boolean;
}

type Values = Readonly<Record<string, unknown>>;
type Condition = (value: unknown, subject: Subject, siblings: Values) => boolean;
/** Says why a value is not honoured, if it is not. */
type Report = (...given: Parameters<Condition>) => string | undefined;

/** Only a field without fields of its own is `honoured`; other verdicts cover all below them. */
export interface Verdicts {
  readonly [field: string]: 'honoured' | 'irrelevant' | Report | Verdicts;
}

/** `names` are separated by spaces. */
function all(names: string, verdict: Verdicts[string]): Verdicts {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, verdict]));
}

const honoured = (names: string): Verdicts => all(names, 'honoured');
/** Marks fields that act before the container starts, or make no difference on a Node of kind. */
const irrelevant = (names: string): Verdicts => all(names, 'irrelevant');

function reported(why: string, applies: Condition = (value) => value !== false): Report {
  return (...given) => (applies(...given) ? why : undefined);
}

const SHARED = 'that needs the level "isolated"';
const ONE_ID = 'a container has one user and one group';
const NO_LIMITS = 'no limit is enforced';
const NO_PRIVILEGES = 'a container gets no privileges or devices of this machine';
const NO_PROFILE = 'no security profile is applied';

const ISOLATED = reported(SHARED, (value, { level }) => level === 'shared' && value !== false);
const UNSUPPORTED = reported('it is not supported');
const PROFILE = reported(NO_PROFILE, (value) => (value as Values)['type'] !== 'Unconfined');
const GROUP = reported(
  `${ONE_ID}, though it can use the files of this one`,
  (value, subject) =>
    subject.level === 'shared' ||
    (subject.hasRealUsers !== true &&
      value !== securityOf(subject.pod, subject.container).runAsGroup),
);

const COMMON_SECURITY: Verdicts = {
  ...all('runAsUser runAsGroup', ISOLATED),
  ...all('seccompProfile appArmorProfile', PROFILE),
  ...irrelevant('windowsOptions'),
  seLinuxOptions: reported(NO_PROFILE),
  runAsNonRoot: reported(
    'the user of a mapped image is unknown',
    (value, { pod, container, isLoaded }) =>
      value === true && !isLoaded && securityOf(pod, container).runAsUser === undefined,
  ),
};

const RESOURCES: Verdicts = {
  ...irrelevant('requests'),
  limits: reported(NO_LIMITS),
  claims: reported(NO_PRIVILEGES),
};

const ACTIONS: Verdicts = {
  exec: honoured('command'),
  httpGet: {
    ...honoured('host path port scheme'),
    protocol: reported('the request uses HTTP/1.1', (value) => value === 'HTTP2'),
    httpHeaders: honoured('name value'),
  },
  tcpSocket: honoured('host port'),
};

const DOWNWARD: Verdicts = {
  fieldRef: honoured('apiVersion fieldPath'),
  resourceFieldRef: honoured('containerName divisor resource'),
};

const CONTAINER: Verdicts = {
  ...honoured('name image command args workingDir restartPolicy'),
  ...honoured('terminationMessagePath terminationMessagePolicy'),
  ...all('stdin stdinOnce tty', ISOLATED),
  imagePullPolicy: reported(
    'the loaded image runs, where a kubelet would ask the registry',
    (value, { isLoaded, pulls }) => value === 'Always' && isLoaded && pulls !== true,
  ),
  ports: { ...honoured('containerPort name protocol'), ...all('hostIP hostPort', ISOLATED) },
  envFrom: { ...honoured('prefix'), ...all('configMapRef secretRef', honoured('name optional')) },
  env: {
    ...honoured('name value'),
    valueFrom: {
      ...DOWNWARD,
      ...all('configMapKeyRef secretKeyRef', honoured('key name optional')),
      fileKeyRef: reported('the variable is not set'),
    },
  },
  resources: RESOURCES,
  resizePolicy: honoured('resourceName restartPolicy'),
  restartPolicyRules: {
    action: reported('only this container restarts', (value) => value !== 'Restart'),
    exitCodes: honoured('operator values'),
  },
  volumeMounts: {
    ...honoured('name mountPath subPath subPathExpr'),
    bindMountOptions: UNSUPPORTED,
    // Every Pod has such a mount for its token, which no program writes.
    readOnly: reported(
      SHARED,
      (value, { level, pod }, { name }) =>
        value === true &&
        level === 'shared' &&
        pod.spec.volumes?.find((each) => each.name === name)?.projected === undefined,
    ),
    // No volume has mounts of its own, and no container can make one.
    ...irrelevant('recursiveReadOnly mountPropagation'),
  },
  ...all('volumeDevices hostCgroupNamespace', reported(NO_PRIVILEGES)),
  ...all('livenessProbe readinessProbe startupProbe', {
    ...ACTIONS,
    ...honoured('initialDelaySeconds timeoutSeconds periodSeconds terminationGracePeriodSeconds'),
    ...honoured('successThreshold failureThreshold'),
    grpc: {
      ...honoured('port service'),
      mode: reported('the call is not encrypted', (value) => value === 'TLS'),
    },
  }),
  lifecycle: {
    ...all('postStart preStop', { ...ACTIONS, sleep: honoured('seconds') }),
    stopSignal: reported("the image's signal or SIGTERM is sent"),
  },
  securityContext: {
    ...COMMON_SECURITY,
    readOnlyRootFilesystem: ISOLATED,
    privileged: reported(NO_PRIVILEGES),
    cgroupOptions: UNSUPPORTED,
    procMount: reported(NO_PRIVILEGES, (value) => value !== 'Default'),
    allowPrivilegeEscalation: (value, { level, isLoaded }) => {
      if (level === 'shared') return value === false ? SHARED : undefined;
      // The runtime reports the programs of a loaded image, whether or not the field is set.
      return value === true && !isLoaded ? 'no program is set-user-ID' : undefined;
    },
    capabilities: {
      drop: ISOLATED,
      // Without real users, the Pod's network lies outside the container's user namespace.
      add: reported(
        NO_PRIVILEGES,
        (value, { level, hasRealUsers }) =>
          level === 'shared' ||
          (value === 'NET_RAW' && hasRealUsers !== true) ||
          !DEFAULT_CAPABILITIES.includes(value as string),
      ),
    },
  },
};

const DEFAULTS: Verdicts = { ...honoured('defaultMode'), defaultUser: UNSUPPORTED };
const KEYS: Verdicts = {
  ...honoured('optional'),
  items: { ...honoured('key mode path'), user: UNSUPPORTED },
};
const DOWNWARD_FILES: Verdicts = {
  items: { ...DOWNWARD, ...honoured('mode path'), user: UNSUPPORTED },
};

const VOLUME: Verdicts = {
  ...honoured('name'),
  configMap: { ...KEYS, ...DEFAULTS, ...honoured('name') },
  secret: { ...KEYS, ...DEFAULTS, ...honoured('secretName') },
  downwardAPI: { ...DOWNWARD_FILES, ...DEFAULTS },
  projected: {
    ...DEFAULTS,
    sources: {
      ...all('configMap secret', { ...KEYS, ...honoured('name') }),
      ...all('clusterTrustBundle podCertificate', reported('the volume lacks these files')),
      downwardAPI: DOWNWARD_FILES,
      serviceAccountToken: { ...honoured('audience expirationSeconds path'), user: UNSUPPORTED },
    },
  },
  emptyDir: {
    mode: UNSUPPORTED,
    medium: reported(
      'the folder is on disk',
      (value, { level }) => value !== 'Memory' || level === 'shared',
    ),
    sizeLimit: reported(
      NO_LIMITS,
      (_, { level }, { medium }) => medium !== 'Memory' || level === 'shared',
    ),
  },
  persistentVolumeClaim: honoured('claimName readOnly'),
  ephemeral: irrelevant('volumeClaimTemplate'),
  image: {
    reference: reported(
      'the image is not loaded, so the volume is empty',
      (value, { hasImage }) => hasImage?.(value as string) !== true,
    ),
    pullPolicy: reported(
      'no registry is asked',
      (value, { pulls }) => value === 'Always' && pulls !== true,
    ),
  },
  hostPath: reported('the volume is not mounted'),
  ...all(
    `awsElasticBlockStore azureDisk azureFile cephfs cinder csi fc flexVolume flocker
      gcePersistentDisk gitRepo glusterfs iscsi nfs photonPersistentDisk portworxVolume
      quobyte rbd scaleIO storageos vsphereVolume`,
    reported('the volume is an empty folder that lasts as long as the Pod'),
  ),
};

const ANY_CONTAINER: Verdicts = {
  ...CONTAINER,
  targetContainerName: reported("use shareProcessNamespace to see another container's processes"),
};

/** The verdicts for `spec`. */
export const POD_FIELDS: Verdicts = {
  ...honoured('restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds'),
  ...honoured('serviceAccountName serviceAccount automountServiceAccountToken enableServiceLinks'),
  ...irrelevant(`nodeName nodeSelector affinity tolerations topologySpreadConstraints schedulerName
    schedulingGates schedulingGroup priority priorityClassName preemptionPolicy overhead os
    evictionResponders`),
  imagePullSecrets: reported(
    'the tool that pulls uses its own login',
    (_, { isLoaded, pulls }) => isLoaded && pulls === true,
  ),
  ...all('containers initContainers', CONTAINER),
  ephemeralContainers: ANY_CONTAINER,
  volumes: VOLUME,
  resources: RESOURCES,
  readinessGates: honoured('conditionType'),
  ...honoured('hostNetwork'),
  shareProcessNamespace: (value, { hasRealUsers }) => {
    const lack = hasRealUsers === true ? '' : ", but not each other's /proc/PID/root";
    return value === false ? undefined : `containers also see keelson's processes${lack}`;
  },
  ...all('hostname hostnameOverride subdomain setHostnameAsFQDN', ISOLATED),
  hostAliases: all('ip hostnames', ISOLATED),
  dnsPolicy: reported(SHARED, (value, { level }) => level === 'shared' && value === 'None'),
  dnsConfig: { ...all('nameservers searches', ISOLATED), options: all('name value', ISOLATED) },
  ...all('hostPID hostIPC resourceClaims', reported(NO_PRIVILEGES)),
  podNetwork: UNSUPPORTED,
  hostUsers: reported('Pods share their users', (value) => value === false),
  runtimeClassName: reported('all containers have the same runtime'),
  securityContext: {
    ...COMMON_SECURITY,
    ...all('fsGroup supplementalGroups', GROUP),
    ...irrelevant('fsGroupChangePolicy seLinuxChangePolicy'),
    supplementalGroupsPolicy: reported(
      'a mapped command keeps your groups',
      (value, { isLoaded }) => value === 'Strict' && !isLoaded,
    ),
    sysctls: all('name value', ISOLATED),
  },
};

/**
 * The message of an Event that names the fields that are not honoured, if there are any. It is only
 * one, because the recorder drops the Events of an object that has many.
 */
export function omissionsOf(subject: Subject): readonly string[] {
  const { pod, container } = subject;
  const volumes = pod.spec.volumes?.filter(({ name }) =>
    container.volumeMounts?.some((mount) => mount.name === name),
  );
  const shared = {
    ...pod.spec,
    volumes,
    containers: [],
    initContainers: [],
    ephemeralContainers: [],
  };
  const pathsByCause = new Map<string, Set<string>>();
  const visit = (values: Values, verdicts: Verdicts, prefix: string): void => {
    for (const [field, given] of Object.entries(values)) {
      const verdict = verdicts[field];
      for (const value of [given ?? []].flat() as Values[]) {
        const name = Array.isArray(given) ? value['name'] : undefined;
        const path = prefix + field + (typeof name === 'string' ? `[${name}]` : '');
        if (typeof verdict === 'object') visit(value, verdict, `${path}.`);
        const why = typeof verdict === 'function' ? verdict(value, subject, values) : undefined;
        if (why !== undefined) pathsByCause.set(why, new Set(pathsByCause.get(why)).add(path));
      }
    }
  };
  visit(container, ANY_CONTAINER, '');
  visit(shared, POD_FIELDS, 'spec.');
  const parts = [...pathsByCause].map(([why, paths]) => `${[...paths].join(', ')} (${why})`);
  return parts.length === 0 ? [] : [`Not as in a cluster: ${parts.join('; ')}`];
}
