/**
 * The resources that the API workloads use. The history represents each object as a text, which is
 * the same whether the object comes from an API server or from the store's JSON.
 */

/** The namespace of all these objects. */
export const NAMESPACE = 'load';

/** The fields of an object that the workloads use. */
export interface ApiObject {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
}

/** A resource, and the mapping between its objects and their text. */
export interface ApiResource {
  /** The URL path of the collection. */
  readonly path: string;
  /** The prefix of these objects' store keys. */
  readonly folder: string;
  /** Builds an object with this text, without a name. */
  readonly withText: (text: string) => object;
  readonly textOf: (object: ApiObject) => string;
}

interface ConfigMap extends ApiObject {
  readonly data?: { readonly text?: string };
}

/** ConfigMaps; the first word of the text is their label `colour`. */
export const CONFIG_MAPS: ApiResource = {
  path: `/api/v1/namespaces/${NAMESPACE}/configmaps`,
  folder: `/registry/configmaps/${NAMESPACE}/`,
  withText: (text) => ({ metadata: { labels: { colour: wordsOf(text)[0] } }, data: { text } }),
  // The namespace also has a built-in ConfigMap, which has no text.
  textOf: (object) => (object as ConfigMap).data?.text ?? '-',
};

interface Lease extends ApiObject {
  readonly spec: {
    readonly holderIdentity?: string;
    readonly leaseTransitions?: number;
    readonly renewTime?: string;
  };
}

/** Leases; the text is the holder, the number of transitions and the last renewal time. */
export const LEASES: ApiResource = {
  path: `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases`,
  folder: `/registry/leases/${NAMESPACE}/`,
  withText: (text) => {
    const [holderIdentity, transitions, renewTime] = wordsOf(text);
    return { spec: { holderIdentity, leaseTransitions: Number(transitions), renewTime } };
  },
  textOf: (object) => {
    const { holderIdentity, leaseTransitions, renewTime } = (object as Lease).spec;
    return `${holderIdentity ?? ''} ${leaseTransitions ?? 0} ${renewTime ?? ''}`;
  },
};

interface Budget extends ApiObject {
  readonly spec: { readonly minAvailable?: number };
  readonly status?: { readonly desiredHealthy?: number };
}

/** PodDisruptionBudgets; the text is the desired value and the controller's status for it. */
export const BUDGETS: ApiResource = {
  path: `/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets`,
  folder: `/registry/poddisruptionbudgets/${NAMESPACE}/`,
  withText: (text) => {
    const [minAvailable, desiredHealthy] = wordsOf(text).map(Number);
    const none = { currentHealthy: 0, disruptionsAllowed: 0, expectedPods: 0 };
    return { spec: { minAvailable }, status: { ...none, desiredHealthy } };
  },
  textOf: (object) => {
    const { spec, status } = object as Budget;
    return `${spec.minAvailable ?? 0} ${status?.desiredHealthy ?? 0}`;
  },
};

const ALL = [CONFIG_MAPS, LEASES, BUDGETS];

/** The resource whose object a key of the store holds. */
export function resourceOfKey(key: string): ApiResource | undefined {
  return ALL.find(({ folder }) => key.startsWith(folder));
}

/** The words of a text. */
export function wordsOf(text: string): readonly string[] {
  return text.split(' ');
}
