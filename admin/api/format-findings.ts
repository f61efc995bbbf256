/** Findings as text for a terminal or a log. */
import type { Finding, FindingPage } from '../../apiserver/control/finding-contract';
import { escapeControls } from '../../base/encoding/escape-controls';
import type { StoreFinding } from '../../store/faults/contract';

const NAMES_LISTED = 3;

/** An API server's findings, and those about the store's clients. */
export interface AllFindings extends FindingPage {
  readonly store?: readonly StoreFinding[];
}

/** One paragraph per cause: the same finding on further objects adds only their names. */
export function formatFindings(page: AllFindings): string {
  const { items, workloads = [], differences = [], store = [], truncated } = page;
  const groups = new Map<string, [Finding, ...Finding[]]>();
  for (const finding of [...workloads, ...items, ...differences]) {
    const cause = causeOf(finding);
    if (groups.get(cause)?.push(finding) === undefined) groups.set(cause, [finding]);
  }
  const paragraphs = [
    ...groups.values().map(([first, ...others]) => paragraphOf(first, others)),
    ...store.map((finding) => paragraphOf(finding, [])),
  ];
  for (const kind of truncated)
    paragraphs.push([`${kind}: there were more than the server keeps.`]);
  return paragraphs.map((lines) => lines.map(escapeControls).join('\n')).join('\n\n');
}

function paragraphOf(finding: Finding | StoreFinding, others: readonly Finding[]): string[] {
  const { kind, message, evidence, remedy } = finding;
  const details = [...evidence, ...alsoLine(others), ...(remedy ? [remedy] : [])];
  return [`${kind}: ${message}`, ...details.map((line) => `    ${line}`)];
}

function causeOf({ kind, clients, resource, field, message, remedy, evidence }: Finding): string {
  // A workload's evidence is its output. A migration's has times, which always differ.
  const output = kind === 'broken-migration' ? [] : evidence;
  // A workload's message starts with its kind and name.
  if (remedy !== undefined)
    return JSON.stringify([kind, message.split(' ').slice(2), remedy, output]);
  // Each denial is another missing permission, and each finalizer has another controller.
  const detail = kind === 'rbac-denied' ? message : '';
  const finalizer = kind === 'stuck-finalizer' ? message.split(' of ', 1) : '';
  return JSON.stringify([kind, clients, resource, field, detail, finalizer]);
}

function alsoLine(others: readonly Finding[]): readonly string[] {
  if (others.length === 0) return [];
  const names = others
    .slice(0, NAMES_LISTED)
    .map(({ namespace, name }) => [namespace, name].filter(Boolean).join('/') || 'all namespaces');
  const rest = others.length - names.length;
  return [`The same for ${names.join(', ')}${rest > 0 ? ` and ${rest} more` : ''}.`];
}
