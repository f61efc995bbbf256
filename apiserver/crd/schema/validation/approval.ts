/** A CRD in one of Kubernetes' own groups needs an annotation about its review (k8s: KEP-1111). */
import { invalidField, requiredField, type FieldError } from '../../../machinery/field-error';
import { goQuote } from '../../../machinery/go-quote';
import { formatOf } from '../../../machinery/text-formats';

type Annotations = Readonly<Record<string, string>> | undefined;

/** The state of the annotation, as the reason and message of the CRD's condition. */
export interface Approval {
  readonly reason: `${'Approved' | 'Unapproved' | 'Missing' | 'Invalid'}Annotation`;
  readonly message: string;
}

const annotation = 'api-approved.kubernetes.io';
const at = `metadata.annotations[${annotation}]`;
const link = 'see https://github.com/kubernetes/enhancements/pull/1111';

/** Undefined if the group needs no approval. */
export function approvalOf(group: string, annotations: Annotations): Approval | undefined {
  if (!/(^|\.)(k8s|kubernetes)\.io$/.test(group)) return undefined;
  const value = annotations?.[annotation] ?? '';
  const start = `protected groups must have approval annotation "${annotation}"`;
  if (value === '') return { reason: 'MissingAnnotation', message: `${start}, ${link}` };
  if (value.startsWith('unapproved')) {
    return { reason: 'UnapprovedAnnotation', message: `not approved: ${goQuote(value)}` };
  }
  if (/^[a-z]+:\/\/[^/]/i.test(value) && formatOf('uri')?.(value) === true) {
    return { reason: 'ApprovedAnnotation', message: `approved in ${value}` };
  }
  const message = `${start} with either a URL or a reason starting with "unapproved", ${link}`;
  return { reason: 'InvalidAnnotation', message };
}

/** Validates a CRD's approval annotation, unless an update leaves it unchanged. */
export function approvalErrors(
  group: string,
  annotations: Annotations,
  old: Annotations,
): readonly FieldError[] {
  const value = annotations?.[annotation] ?? '';
  if (old !== undefined && (old[annotation] ?? '') === value) return [];
  const approval = approvalOf(group, annotations);
  if (approval?.reason === 'MissingAnnotation') return [requiredField(at, approval.message)];
  return approval?.reason === 'InvalidAnnotation'
    ? [invalidField(at, value, approval.message)]
    : [];
}
