/** The result of a check, and the phrases that checks share. */
import type { WorkloadFinding } from '../../apiserver/workbench-surface';

/** A finding without its kind. */
export type Observation = Omit<WorkloadFinding, 'kind'>;

/** An object, or the reference of an Event to one. */
export interface Subject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly namespace?: string | undefined; readonly name: string };
}

/** Why something is wrong, and what the user can do about it. */
export interface Cause {
  readonly text: string;
  readonly remedy: string;
  readonly evidence?: readonly string[];
}

/** `text` continues a sentence that starts with the subject's name. */
export function observe(subject: Subject, cause: Cause, field = ''): Observation {
  const { text, remedy, evidence = [] } = cause;
  const { namespace = '', name } = subject.metadata;
  const [, group] = subject.apiVersion.split('/').reverse();
  const plural = `${subject.kind.toLowerCase().replace(/s$/, 'se')}s`;
  return {
    message: `${nameOf(subject)} ${text.replace(/\.$/, '')}.`,
    remedy,
    resource: group === undefined ? plural : `${plural}.${group}`,
    namespace,
    name,
    field,
    evidence,
  };
}

/** `Deployment shop/web`. */
export function nameOf({ kind, metadata: { namespace, name } }: Subject): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/** `a, b, c and 2 more`, without duplicates, or `none`. */
export function listed(items: readonly (string | number)[], max = 5): string {
  const all = [...new Set(items)];
  const rest = all.length > max ? ` and ${all.length - max} more` : '';
  return all.length === 0 ? 'none' : all.slice(0, max).join(', ') + rest;
}
