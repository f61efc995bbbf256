/** Reads what the checks judge, and indexes it by namespace. */
import type { ClusterReader, ProcessInfo } from '../../apiserver/workbench-surface';
import * as api from '../../apiserver/controllers';
import { keyIn, keyOf, kindOf, type Kind, type StoredObject } from '../../apiserver/controllers';
import { referencesOf } from '../kubelet';
import { decodeRules, RULES_CONFIG_MAP, type PodRuleStatus } from '../rules';
import { workloadsOf, type Workload } from './workloads';

/** Objects of one kind. */
export class Objects<T extends StoredObject> {
  readonly all: readonly T[];
  readonly #byKey: ReadonlyMap<string, T>;
  readonly in: (namespace: string | undefined) => readonly T[];

  constructor(all: readonly T[]) {
    this.all = all;
    this.#byKey = new Map(all.map((each) => [keyOf(each), each]));
    this.in = indexed(all, ({ metadata }) => metadata.namespace);
  }

  get(namespace: string | undefined, name: string): T | undefined {
    return this.#byKey.get(keyIn(namespace, name));
  }
}

type Role = StoredObject & Pick<api.ClusterRole, 'rules'>;

interface Webhook {
  readonly clientConfig?: {
    readonly service?: {
      readonly namespace: string;
      readonly name: string;
      readonly port?: number;
    };
  };
}

/** A mutating or validating webhook configuration, or a CRD with a conversion webhook. */
export type WebhookConfiguration = StoredObject & {
  readonly webhooks?: readonly Webhook[];
  readonly spec?: { readonly conversion?: { readonly webhook?: Webhook } };
};

/** The input of every check. */
export interface ClusterState extends Pick<ClusterReader, 'hasAddress'> {
  readonly workloads: readonly Workload[];
  readonly workloadsIn: (namespace: string | undefined) => readonly Workload[];
  readonly nodes: Objects<api.Node>;
  readonly services: Objects<api.Service>;
  readonly claims: Objects<api.PersistentVolumeClaim>;
  readonly volumes: Objects<api.PersistentVolume>;
  readonly ingresses: readonly api.Ingress[];
  readonly budgets: Objects<api.PodDisruptionBudget>;
  readonly webhooks: readonly WebhookConfiguration[];
  /** The Roles and, under no namespace, the ClusterRoles other than Kubernetes' own. */
  readonly roles: Objects<Role>;
  /** Only those that a Pod which is not ready refers to. */
  readonly secrets: Objects<api.Secret>;
  readonly configMaps: Objects<api.ConfigMap>;
  /** The Certificates of cert-manager. */
  readonly certificates: Objects<StoredObject>;
  /** Warnings, and all Events of claims and Jobs. Oldest first. */
  readonly events: Objects<api.Event>;
  readonly eventsOf: (uid: string) => readonly api.Event[];
  readonly rules: readonly PodRuleStatus[];
  readonly processes: readonly ProcessInfo[];
  /** The namespaces with a custom resource, from which an operator may create other objects. */
  readonly customNamespaces: ReadonlySet<string>;
}

const ADMISSION = 'admissionregistration.k8s.io/v1';
const WEBHOOK_KINDS = ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'].map(
  (kind) => kindOf<WebhookConfiguration>(ADMISSION, kind, `${kind.toLowerCase()}s`),
);
const CRDS = kindOf<WebhookConfiguration>(
  'apiextensions.k8s.io/v1',
  'CustomResourceDefinition',
  'customresourcedefinitions',
);
const CERTIFICATES = kindOf('cert-manager.io/v1', 'Certificate', 'certificates');
/** Charts often include these custom resources, from which no Pod or Service comes. */
const PASSIVE_KIND =
  /^(Certificate|CertificateRequest|Issuer|VirtualService)$|(Monitor|Rule|Route|Secret|Policy)$/;
const ROLES = kindOf<Role>('rbac.authorization.k8s.io/v1', 'Role', 'roles');
const OWNER_KINDS: readonly Kind[] = [
  api.DEPLOYMENTS,
  api.STATEFUL_SETS,
  api.DAEMON_SETS,
  api.REPLICA_SETS,
  kindOf('v1', 'ReplicationController', 'replicationcontrollers'),
  api.JOBS,
  api.CRON_JOBS,
];
const EVENT_MARKS = ['"Warning"', '"PersistentVolumeClaim"', '"Job"'].map((text) =>
  Buffer.from(text),
);
const CONVERSION_MARK = Buffer.from('"conversionReviewVersions":[');
const DEFAULT_ROLE_MARK = Buffer.from('"kubernetes.io/bootstrapping"');

/** The kinds are read one after another, so it is no snapshot of a cluster that is changing. */
export async function readCluster(
  reader: ClusterReader,
  processes: readonly ProcessInfo[],
): Promise<ClusterState> {
  const listAll = async <T extends StoredObject>(kinds: readonly Kind<T>[]): Promise<T[]> =>
    (await Promise.all(kinds.map((kind) => reader.list(kind)))).flat();
  const pods = await reader.list(api.PODS);
  const workloads = workloadsOf(await listAll(OWNER_KINDS), pods);
  const rulesKey = keyOf({ metadata: RULES_CONFIG_MAP });
  const wanted = new Set([rulesKey]);
  for (const pod of pods.filter((each) => !api.isPodReady(each) && !api.isPodTerminal(each))) {
    for (const { name } of referencesOf(pod)) wanted.add(keyIn(pod.metadata.namespace, name));
  }
  const configMaps = await reader.list(api.CONFIG_MAPS, ({ path }) => wanted.has(path));
  const events = (
    await reader.list(api.EVENTS, (event) => EVENT_MARKS.some((mark) => event.includes(mark)))
  ).toSorted((a, b) => (a.lastTimestamp ?? '').localeCompare(b.lastTimestamp ?? ''));
  const added = await reader.list(api.CLUSTER_ROLES, (role) => !role.includes(DEFAULT_ROLE_MARK));
  return {
    workloads,
    processes,
    workloadsIn: indexed(workloads, ({ object }) => object.metadata.namespace),
    nodes: new Objects(await reader.list(api.NODES)),
    services: new Objects(await reader.list(api.SERVICES)),
    claims: new Objects(await reader.list(api.PERSISTENT_VOLUME_CLAIMS)),
    volumes: new Objects(await reader.list(api.PERSISTENT_VOLUMES)),
    ingresses: await reader.list(api.INGRESSES),
    budgets: new Objects(await reader.list(api.POD_DISRUPTION_BUDGETS)),
    webhooks: [
      ...(await listAll(WEBHOOK_KINDS)),
      ...(await reader.list(CRDS, (crd) => crd.includes(CONVERSION_MARK))),
    ],
    certificates: new Objects(await reader.list(CERTIFICATES)),
    roles: new Objects<Role>([...(await reader.list(ROLES)), ...added]),
    secrets: new Objects(await reader.list(api.SECRETS, ({ path }) => wanted.has(path))),
    configMaps: new Objects(configMaps),
    events: new Objects(events),
    eventsOf: indexed(events, ({ involvedObject }) => involvedObject.uid),
    rules: decodeRules(configMaps.find((each) => keyOf(each) === rulesKey)).rules,
    customNamespaces: await reader.customNamespaces((kind) => !PASSIVE_KIND.test(kind)),
    hasAddress: (namespace, name) => reader.hasAddress(namespace, name),
  };
}

function indexed<T>(
  items: readonly T[],
  indexOf: (item: T) => string | undefined,
): (index: string | undefined) => readonly T[] {
  const groups = new Map<string | undefined, T[]>();
  for (const item of items) {
    const index = indexOf(item);
    if (groups.get(index)?.push(item) === undefined) groups.set(index, [item]);
  }
  return (index) => groups.get(index) ?? [];
}
