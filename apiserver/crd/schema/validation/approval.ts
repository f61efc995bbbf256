/** Groups of Kubernetes itself need a sign that somebody has agreed (k8s: KEP-1111). */
import { invalidField, requiredField, type FieldError } from '../../../machinery/field-error';
import { formatOf } from '../../../machinery/text-formats';

type Annotations = Readonly<Record<string, string>> | undefined;

const annotation = 'api-approved.kubernetes.io';
const at = `metadata.annotations[${annotation}]`;
const link = 'see https://github.com/kubernetes/enhancements/pull/1111';

/** What is wrong with the approval of a definition; one that stays as it was is fine. */
export function approvalErrors(
  group: string,
  annotations: Annotations,
  old: Annotations,
): readonly FieldError[] {
  if (!/(^|\.)(k8s|kubernetes)\.io$/.test(group)) return [];
  const approval = annotations?.[annotation] ?? '';
  if (old !== undefined && (old[annotation] ?? '') === approval) return [];
  const start = `protected groups must have approval annotation "${annotation}"`;
  if (approval === '') return [requiredField(at, `${start}, ${link}`)];
  const isUrl = /^[a-z]+:\/\/[^/]/i.test(approval) && formatOf('uri')?.(approval) === true;
  if (approval.startsWith('unapproved') || isUrl) return [];
  const text = `${start} with either a URL or a reason starting with "unapproved", ${link}`;
  return [invalidField(at, approval, text)];
}
