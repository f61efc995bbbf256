/** The `caBundle` of a CRD's conversion webhook. A CRD is not established until it is valid. */
import { hasCertificate } from '../../../auth';
import { hasCondition } from '../../../crd/schema';
import { invalidField, type FieldError } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import { decodeCaBundle } from '../../../webhook';

/** An error if the CRD has a bundle without a single valid certificate. */
export function conversionCaErrors(crd: KubernetesObject): readonly FieldError[] {
  const bundle = textAt(crd, 'spec', 'conversion', 'webhook', 'clientConfig', 'caBundle');
  if (bundle === '' || hasCertificate(decodeCaBundle(bundle))) return [];
  const problem = 'unable to load root certificates: unable to parse bytes as PEM block';
  return [invalidField('spec.conversion.webhookClientConfig.caBundle', bundle, problem)];
}

/** A placeholder is accepted until a CA injector replaces it, but must not break a served CRD. */
export function conversionCaUpdateErrors(
  crd: KubernetesObject,
  old: KubernetesObject | undefined,
): readonly FieldError[] {
  if (old === undefined || !hasCondition(old, 'Established')) return [];
  return conversionCaErrors(old).length > 0 ? [] : conversionCaErrors(crd);
}
