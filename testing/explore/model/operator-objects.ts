/**
 * Recognizes the objects that run the operator itself, if the scenario has `images`. A disturbance
 * restarts them on purpose, so their restart counts and readiness say nothing about the operator.
 */
import { objectAt, objectsAt, textAt } from '../../../apiserver/machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';
import { matchesImage } from '../../../workloads';
import { fullName } from '../../../base/encoding/image-names';
import type { Scenario } from './scenario';

/** The operator's part of the cluster. */
export interface OperatorObjects {
  /** The objects of the manifests that have its image, such as `Deployment system/manager`. */
  readonly workloads: readonly string[];
  /** The service accounts of their Pods. */
  readonly accounts: readonly NonNullable<Scenario['serviceAccount']>[];
  /** Whether an object is among `workloads`, or is one of their Pods, ReplicaSets or endpoints. */
  readonly includes: (object: KubernetesObject) => boolean;
}

type Installation = Pick<Scenario, 'manifests' | 'images' | 'loadedImages' | 'operandImages'>;

/** The images and archives that the scenario names; none if the operator is a command. */
export function givenImages({ images, imageArchives = [] }: Scenario): readonly string[] {
  return [...Object.keys(images), ...imageArchives];
}

/** Whether its containers are the operator's. Those of other loaded images run undisturbed. */
export function isOperatorImage(
  { images, loadedImages = [], operandImages = [] }: Installation,
  image: string,
): boolean {
  const name = fullName(image);
  const patterns = Object.keys(images)
    .map((key) => key.replace(/#.*/, ''))
    // A loaded image runs in place of a mapping with a wildcard.
    .filter((each) => !each.includes('*') || !operandImages.includes(name));
  return loadedImages.includes(name) || patterns.some((each) => matchesImage(each, image));
}

/** The images of a Pod's containers, or of a workload's. */
function imagesIn(object: KubernetesObject): readonly string[] {
  return objectsAt(podOf(object), 'spec', 'containers').map((each) => textAt(each, 'image'));
}

/** Finds the operator's own objects in a scenario. There are none if the operator is a command. */
export function operatorObjects(scenario: Installation): OperatorObjects {
  const objects = scenario.manifests.map(({ object }) => object);
  const workloads = objects.filter((each) =>
    imagesIn(each).some((image) => isOperatorImage(scenario, image)),
  );
  const neighboursOf = (object: KubernetesObject): readonly JsonObject[] =>
    workloads
      .filter((each) => namespaceOf(each) === namespaceOf(object))
      .map((each) => objectAt(podOf(each), 'metadata', 'labels'));
  const services = objects.filter(
    (each) =>
      each.kind === 'Service' &&
      neighboursOf(each).some((labels) => selects(objectAt(each, 'spec', 'selector'), labels)),
  );
  const names = new Set(workloads.map((each) => nameOf(each)));
  const serviceNames = new Set(services.map((each) => nameOf(each)));
  const includes = (object: KubernetesObject): boolean => {
    const labels = objectAt(object.metadata, 'labels');
    if (names.has(nameOf(object))) return true;
    if (object.kind === 'Endpoints') return serviceNames.has(nameOf(object, 'Service'));
    if (object.kind === 'EndpointSlice') {
      const service = textAt(labels, 'kubernetes.io/service-name');
      return serviceNames.has(`Service ${namespaceOf(object)}/${service}`);
    }
    const isReplica = ['Pod', 'ReplicaSet', 'ControllerRevision'].includes(object.kind ?? '');
    // What the operator creates may have its labels too.
    if (!ownersOf(object).every((owner) => names.has(owner))) return false;
    return isReplica && neighboursOf(object).some((wanted) => selects(wanted, labels));
  };
  const accounts = workloads.map((each) => ({
    namespace: namespaceOf(each),
    name: textAt(podOf(each), 'spec', 'serviceAccountName') || 'default',
  }));
  return { workloads: [...names], accounts, includes };
}

function podOf(object: KubernetesObject): JsonObject {
  return object.kind === 'Pod' ? object : objectAt(object, 'spec', 'template');
}

function namespaceOf({ metadata }: KubernetesObject): string {
  return metadata.namespace || 'default';
}

function nameOf(object: KubernetesObject, kind = object.kind ?? ''): string {
  return `${kind} ${namespaceOf(object)}/${object.metadata.name ?? ''}`;
}

/** The owners as `Kind namespace/name`, with a ReplicaSet replaced by its Deployment. */
function ownersOf(object: KubernetesObject): readonly string[] {
  const suffix = `-${textAt(object.metadata, 'labels', 'pod-template-hash')}`;
  return objectsAt(object.metadata, 'ownerReferences').map((owner) => {
    const kind = textAt(owner, 'kind');
    const name = textAt(owner, 'name');
    return kind === 'ReplicaSet' && name.endsWith(suffix)
      ? `Deployment ${namespaceOf(object)}/${name.slice(0, -suffix.length)}`
      : `${kind} ${namespaceOf(object)}/${name}`;
  });
}

function selects(selector: JsonObject, labels: JsonObject): boolean {
  const wanted = Object.entries(selector);
  return wanted.length > 0 && wanted.every(([key, value]) => labels[key] === value);
}
