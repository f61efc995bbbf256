/**
 * kube-apiserver stores CRDs as `apiextensions.k8s.io/v1beta1`, which it no longer serves. That
 * version states once, in `spec`, whatever all of a CRD's versions have in common.
 */
import { objectAt, objectsAt, withoutFields } from '../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';

/** The v1 content of a stored v1beta1 CRD, where `preserveUnknownFields` is true by default. */
export function crdFromV1beta1(crd: KubernetesObject): KubernetesObject {
  const { validation, subresources, additionalPrinterColumns, selectableFields, ...spec } =
    withoutFields(objectAt(crd, 'spec'), 'version');
  const common = { schema: validation, subresources, additionalPrinterColumns, selectableFields };
  const versions = objectsAt(spec, 'versions').map((own) => withV1Columns({ ...common, ...own }));
  const conversion = v1Conversion(objectAt(spec, 'conversion'));
  return { ...crd, spec: { preserveUnknownFields: true, ...spec, versions, conversion } };
}

function withV1Columns(version: JsonObject): JsonObject {
  const additionalPrinterColumns = objectsAt(version, 'additionalPrinterColumns').map(
    ({ JSONPath: jsonPath, ...column }) => ({ ...column, jsonPath }),
  );
  return { ...version, additionalPrinterColumns };
}

function v1Conversion(conversion: JsonObject): JsonObject {
  const { strategy = 'None', webhookClientConfig, conversionReviewVersions } = conversion;
  if (webhookClientConfig === undefined) return { strategy };
  return { strategy, webhook: { clientConfig: webhookClientConfig, conversionReviewVersions } };
}
