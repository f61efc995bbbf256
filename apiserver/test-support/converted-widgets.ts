/**
 * A CRD whose two versions name their fields differently, and its conversion webhook.
 *
 *   v1  spec.size      spec.color  status.size
 *   v2  spec.replicas  spec.paint  status.replicas   and the label `converted`
 */
import { objectAt, objectsAt, textAt } from '../machinery/fields';
import type { JsonObject } from '../machinery/object';

/** What varies between the CRDs of tests. */
export interface WidgetOptions {
  readonly group: string;
  readonly clientConfig: JsonObject;
  /** `v1` by default. */
  readonly storageVersion?: string;
  readonly reviewVersions?: readonly string[];
}

const FIELDS = {
  v1: { count: 'size', color: 'color' },
  v2: { count: 'replicas', color: 'paint' },
};

/** The CRD. Each version has a default that the other lacks: `spec.v1` and `spec.v2`. */
export function convertedWidgetCrd(options: WidgetOptions): JsonObject {
  const { group, clientConfig, storageVersion = 'v1', reviewVersions = ['v1'] } = options;
  const object = (properties: JsonObject): JsonObject => ({ type: 'object', properties });
  const versions = Object.entries(FIELDS).map(([name, { count, color }]) => ({
    name,
    served: true,
    storage: name === storageVersion,
    schema: {
      openAPIV3Schema: object({
        spec: object({
          [count]: { type: 'integer', maximum: 1000 },
          [color]: { type: 'string' },
          [name]: { type: 'boolean', default: true },
        }),
        status: object({ [count]: { type: 'integer' } }),
      }),
    },
    subresources: {
      status: {},
      scale: { specReplicasPath: `.spec.${count}`, statusReplicasPath: `.status.${count}` },
    },
    selectableFields: [{ jsonPath: `.spec.${color}` }],
    additionalPrinterColumns: [{ name: 'Color', type: 'string', jsonPath: `.spec.${color}` }],
  }));
  const webhook = { clientConfig, conversionReviewVersions: reviewVersions };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `widgets.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions,
      conversion: { strategy: 'Webhook', webhook },
    },
  };
}

/** The response to a ConversionReview of widgets. */
export function convertWidgets({ apiVersion, kind, request }: JsonObject): JsonObject {
  const desired = textAt(request, 'desiredAPIVersion');
  const convertedObjects = objectsAt(request, 'objects').map((each) => convert(each, desired));
  const response = { uid: textAt(request, 'uid'), result: { status: 'Success' }, convertedObjects };
  return { apiVersion, kind, response };
}

function convert(widget: JsonObject, apiVersion: string): JsonObject {
  const isUp = apiVersion.endsWith('/v2');
  const [from, to] = isUp ? [FIELDS.v1, FIELDS.v2] : [FIELDS.v2, FIELDS.v1];
  const renamed = (part: string): JsonObject | undefined => {
    if (widget[part] === undefined) return undefined;
    const fields = objectAt(widget, part);
    return { [to.count]: fields[from.count], [to.color]: fields[from.color] };
  };
  const labels = { ...objectAt(widget, 'metadata', 'labels'), converted: isUp ? 'yes' : undefined };
  const hasLabels = Object.values(labels).some((value) => value !== undefined);
  const metadata = { ...objectAt(widget, 'metadata'), labels: hasLabels ? labels : undefined };
  return { ...widget, apiVersion, metadata, spec: renamed('spec'), status: renamed('status') };
}
