/** The operators' CRDs, which share one schema under different names. */

/** The API group of the operators' CRDs. */
export const GROUP = 'operators.example.com';

/** The fields of an object that the operators use. */
export interface Reconciled {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly generation: number;
    readonly deletionTimestamp?: Date;
    readonly finalizers?: string[];
  };
  readonly spec: { readonly size: number };
  readonly status?: { readonly observedGeneration: number };
}

/** The CustomResourceDefinition of a kind. */
export function definitionOf(kind: string): object {
  const singular = kind.toLowerCase();
  const integer = { type: 'integer' };
  const fields = (properties: object): object => ({ type: 'object', properties });
  const openAPIV3Schema = fields({
    spec: fields({ size: integer }),
    status: fields({ observedGeneration: integer }),
  });
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${singular}s.${GROUP}` },
    spec: {
      group: GROUP,
      scope: 'Namespaced',
      names: { kind, singular, plural: `${singular}s` },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: { openAPIV3Schema },
        },
      ],
    },
  };
}
