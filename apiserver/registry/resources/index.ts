/**
 * The built-in resources: generated names, scopes and verbs joined with each kind's description
 * (K93). One definition per served version; versions that share storage share the key segment.
 */
import { onlyMetadataText } from '../../machinery/field-selector';
import { compareVersions } from '../../crd/schema';
import { apiVersionOf } from '../../machinery/object';
import { KindCodec, type BuiltinResource, type BuiltinTypes } from '../../schema';
import type { ResourceDefinition } from '../resource';
import { builtinStrategy, kindWith, otherVersion, type BuiltinKind } from './builtin-kind';
import * as kinds from './kinds';
import { storedFormat } from './stored-format';

export { NAMESPACE_FINALIZER, namespaceFinalizers } from './core/namespaces';
export { conversionCaErrors } from './extensions/conversion-ca';
export { DEFINITION_FINALIZER } from './extensions/crds';
export { ClaimRepair } from './networking/service/claim-repair';
export { ClaimStore } from './networking/service/claim-store';
export { ServiceClaims } from './networking/service/claims';
export { visibleAddresses } from './networking/service/visible-addresses';
export {
  parseClusterIpRanges,
  parseNodePortRange,
  type AddressRange,
  type ClusterIpRanges,
  type ServiceRange,
} from './networking/service/ranges';

/** All built-in resources in discovery order: by group preference, version, name. */
export function builtinResources(types: BuiltinTypes): readonly ResourceDefinition[] {
  const hashes = new Map(types.resources.map((each) => [idOf(each), each.storageVersionHash]));
  const descriptions = Object.values(kinds).map((kind) => kindWith(kind, types.gates));
  return types.resources
    .toSorted((a, b) => (a.resource < b.resource ? -1 : 1))
    .map((resource) => definitionOf(types, resource, describe(descriptions, resource), hashes))
    .sort((a, b) => rankOf(a) - rankOf(b) || compareVersions(a.version, b.version));
}

/** Bindings and reviews have no description, because they have nothing of their own. */
function describe(
  descriptions: readonly BuiltinKind[],
  { group, kind }: BuiltinResource,
): BuiltinKind {
  return descriptions.find((each) => each.kind === kind && each.group === group) ?? { group, kind };
}

function definitionOf(
  types: BuiltinTypes,
  found: BuiltinResource,
  described: BuiltinKind,
  hashes: ReadonlyMap<string, string>,
): ResourceDefinition {
  const { group, version, resource, kind } = found;
  const { printer, deprecation } = described;
  const storage = { ...found, ...described.storedAs };
  const { toStored, fromStored } = otherVersion(described, apiVersionOf(found)) ?? {};
  const strategy = builtinStrategy(described, found);
  const stored = new KindCodec(types, storage);
  const hash = hashes.get(idOf(storage));
  return {
    group,
    version,
    resource,
    kind,
    listKind: `${kind}List`,
    singular: kind.toLowerCase(),
    isNamespaced: found.isNamespaced,
    verbs: found.verbs,
    shortNames: described.shortNames ?? [],
    categories: described.categories ?? [],
    subresources: found.subresources,
    storageVersion: storage.version,
    ...(storage.group === group ? {} : { storageGroup: storage.group }),
    ...(hash === undefined || !strategy.isStored ? {} : { storageVersionHash: hash }),
    keySegment: described.keySegment ?? resource,
    strategy,
    builtin: {
      served: new KindCodec(types, found),
      stored,
      format: storedFormat({ ...described, apiVersion: apiVersionOf(storage) }, stored, strategy),
      selectableFields: described.selectableFields ?? [],
      unknownFieldText: described.selectableFields ? described.unknownFieldText : onlyMetadataText,
    },
    ...(toStored && fromStored && { conversion: { toStored, fromStored } }),
    ...(printer === undefined ? {} : { printer }),
    ...(deprecation === undefined ? {} : { deprecation }),
  };
}

interface ResourceId {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
}

function idOf({ group, version, resource }: ResourceId): string {
  return `${group}/${version}/${resource}`;
}

/** k8s: the order in which a cluster lists its groups; `kubectl get x` takes the first match. */
const groupOrder: readonly string[] = [
  '',
  'apiregistration.k8s.io',
  'apps',
  'events.k8s.io',
  'authentication.k8s.io',
  'authorization.k8s.io',
  'autoscaling',
  'batch',
  'certificates.k8s.io',
  'networking.k8s.io',
  'policy',
  'rbac.authorization.k8s.io',
  'storage.k8s.io',
  'admissionregistration.k8s.io',
  'apiextensions.k8s.io',
  'scheduling.k8s.io',
  'coordination.k8s.io',
  'node.k8s.io',
  'discovery.k8s.io',
  'resource.k8s.io',
  'flowcontrol.apiserver.k8s.io',
  'storagemigration.k8s.io',
];

function rankOf({ group }: ResourceDefinition): number {
  const index = groupOrder.indexOf(group);
  return index === -1 ? groupOrder.length : index;
}
