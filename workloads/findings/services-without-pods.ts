/**
 * Services whose selector matches no Pod and no template. Templates count so that a workload may be
 * scaled to zero. Where a program that does not run here could supply the Pods, it is silent.
 */
import type { Service } from '../../apiserver/controllers';
import type { ClusterState } from './cluster-state';
import { nameOf, observe, type Observation } from './observation';
import type { PodShape, Workload } from './workloads';

type Selector = readonly (readonly [key: string, value: string])[];

/** Controllers add these to a template's labels. */
const ADDED_LABEL = /^(statefulset|apps|batch)\.kubernetes\.io\/|^job-name$|-hash$/;
const POD_SOURCES = ['pods', 'deployments', 'statefulsets', 'daemonsets'];

/** The `service-without-pods` check. */
export function servicesWithoutPods(state: ClusterState): readonly Observation[] {
  return state.services.all.flatMap((service) => {
    const selector = selectorOf(service);
    if (selector.length === 0 || selectedBy(service, state).length > 0) return [];
    if (mayGetPods(service, state)) return [];
    const text = `selects no Pod: no workload has the labels ${labelsText(selector)}`;
    const remedy = `Correct the selector. ${closestText(service, state)}`.trim();
    return [observe(service, { text, remedy }, 'spec.selector')];
  });
}

/** The workloads whose Pods the Service selects, or will once they exist. */
export function selectedBy(service: Service, state: ClusterState): readonly Workload[] {
  const selector = selectorOf(service);
  const fixed = selector.filter(([key]) => !ADDED_LABEL.test(key));
  if (selector.length === 0) return [];
  const wanted = fixed.length > 0 ? fixed : selector;
  const matches = ({ labels }: PodShape): boolean =>
    wanted.every(([key, value]) => labels[key] === value);
  return state.workloadsIn(service.metadata.namespace).filter(({ shapes }) => shapes.some(matches));
}

function selectorOf({ spec }: Service): Selector {
  return spec.type === 'ExternalName' ? [] : Object.entries(spec.selector ?? {});
}

function differences(selector: Selector, { labels }: PodShape): Selector {
  return selector.filter(([key, value]) => labels[key] !== value);
}

function mayGetPods(service: Service, state: ClusterState): boolean {
  const { namespace = '', name, ownerReferences = [], deletionTimestamp } = service.metadata;
  const selector = selectorOf(service);
  const workloads = state.workloadsIn(namespace);
  const mayBeLabelled = workloads.some(({ template }) => {
    const lacking = differences(selector, template);
    return lacking.length < selector.length && lacking.every(([key]) => !(key in template.labels));
  });
  const mayBeCreated =
    state.customNamespaces.has(namespace) ||
    grants(state.roles.in(namespace), ['create'], POD_SOURCES);
  // A Service with a workload's name is meant for it, though an operator may add a label.
  const hasNamesake = workloads.some(
    ({ object, template }) =>
      object.metadata.name === name &&
      differences(selector, template).some(([key]) => key in template.labels),
  );
  return (
    deletionTimestamp !== undefined ||
    ownerReferences.length > 0 ||
    // A cluster's own components run there.
    namespace === 'kube-system' ||
    selector.every(([key]) => ADDED_LABEL.test(key)) ||
    state.hasAddress(namespace, name) ||
    (mayBeCreated && !hasNamesake) ||
    (mayBeLabelled &&
      grants(
        [...state.roles.in(namespace), ...state.roles.in(undefined)],
        ['patch', 'update'],
        ['pods'],
      ))
  );
}

function grants(
  roles: ClusterState['roles']['all'],
  verbs: readonly string[],
  resources: readonly string[],
): boolean {
  const covers = (granted: readonly string[] = [], wanted: readonly string[]): boolean =>
    granted.some((each) => each === '*' || wanted.includes(each));
  return roles
    .flatMap(({ rules = [] }) => rules)
    .some(
      (rule) =>
        covers(rule.apiGroups, ['', 'apps']) &&
        covers(rule.verbs, verbs) &&
        covers(rule.resources, resources),
    );
}

function closestText(service: Service, state: ClusterState): string {
  const isNamesake = ({ object }: Workload): number =>
    Number(object.metadata.name === service.metadata.name);
  const absentKeys = ({ template }: Workload): number =>
    selectorOf(service).filter(([key]) => !(key in template.labels)).length;
  const [closest] = state
    .workloadsIn(service.metadata.namespace)
    .map((workload) => ({ workload, wrong: differences(selectorOf(service), workload.template) }))
    .toSorted(
      (a, b) =>
        a.wrong.length - b.wrong.length ||
        isNamesake(b.workload) - isNamesake(a.workload) ||
        absentKeys(a.workload) - absentKeys(b.workload),
    );
  if (closest === undefined) return '';
  const { object, template } = closest.workload;
  const has = closest.wrong.map(([key]) =>
    key in template.labels ? `${key}=${template.labels[key]}` : `no label ${key}`,
  );
  return `The closest is ${nameOf(object)}, with ${has.join(' and ')}.`;
}

function labelsText(selector: Selector): string {
  return selector.map(([key, value]) => `${key}=${value}`).join(',');
}
