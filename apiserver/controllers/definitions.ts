/** CRDs as their lister keeps them: without the schemas, which can be large. */
import { conformanceOf, type DefinitionCondition } from '../crd/schema';
import { isTrueAt, objectAt, objectsAt, textAt } from '../machinery/fields';
import type { JsonObject } from '../machinery/object';
import { kindOf, type Kind, type StoredObject } from './framework';

/** What the controllers need of a CRD. */
export type DefinitionSummary = StoredObject & {
  readonly spec: JsonObject & { readonly group: string };
  readonly status: JsonObject;
  readonly servedVersions: readonly string[];
  /** The conditions that depend on the schemas. */
  readonly conformance: readonly Readonly<DefinitionCondition>[];
};

/** CustomResourceDefinitions. Only the lister's objects are summaries. */
export const DEFINITIONS: Kind<DefinitionSummary> = {
  ...kindOf('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'customresourcedefinitions'),
  summarize: (definition) => {
    const { names, conversion } = objectAt(definition, 'spec');
    return {
      ...definition,
      spec: { group: textAt(definition, 'spec', 'group'), names, conversion },
      status: objectAt(definition, 'status'),
      servedVersions: objectsAt(definition, 'spec', 'versions')
        .filter((each) => isTrueAt(each, 'served'))
        .map((each) => textAt(each, 'name')),
      conformance: conformanceOf(definition),
    };
  },
};
