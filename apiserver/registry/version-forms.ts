/** The served versions of one resource, as ownership of fields sees them (K54, K55). */
import type { MergeType, VersionForm } from '../apply';
import { apiVersionOf, type KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from './resource';

/** Finds a served version by its `apiVersion`. */
export type VersionForms = (apiVersion: string) => VersionForm | undefined;

/** The forms of the definitions, one for each version; a type is made when it is needed. */
export function versionForms(
  definitions: readonly ResourceDefinition[],
  typeOf: (definition: ResourceDefinition) => MergeType,
): VersionForms {
  const forms = new Map(
    definitions.map((definition) => [apiVersionOf(definition), formOf(definition, typeOf)]),
  );
  return (apiVersion) => forms.get(apiVersion);
}

function formOf(
  definition: ResourceDefinition,
  typeOf: (definition: ResourceDefinition) => MergeType,
): VersionForm {
  const { conversion, builtin } = definition;
  let type: MergeType | undefined;
  return {
    get type() {
      return (type ??= typeOf(definition));
    },
    fromStored: (object) => conversion?.fromStored(object as KubernetesObject) ?? object,
    marshal: (object) => builtin?.served.marshal(object) ?? object,
    toStored: (object) => conversion?.toStored(object as KubernetesObject) ?? object,
  };
}
