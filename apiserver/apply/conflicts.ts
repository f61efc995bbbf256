/** The 409 for an apply that would change fields owned by other managers (K39, K55). */
import { ErrorBudget } from '../machinery/error-budget';
import { ApiError } from '../machinery/status';
import { pathsOf } from './field-set';
import type { Owner } from './managed-fields';
import type { OwnerConflicts } from './ownership';

/** Builds the error, with one cause per field. Clients show its message to users. */
export function conflictError(conflicts: readonly OwnerConflicts[]): ApiError {
  const budget = new ErrorBudget();
  const sorted = conflicts
    .toSorted((a, b) => (sortKey(a.owner) < sortKey(b.owner) ? -1 : 1))
    .map(({ owner, fields }) => {
      const name = ownerText(owner);
      const paths = Array.from(pathsOf(fields), (path) => {
        budget.spendOn(`conflict with ${name}: ${path}`);
        return path;
      });
      return { name, paths };
    });
  const causes = sorted.flatMap(({ name, paths }) =>
    paths.map((field) => ({
      reason: 'FieldManagerConflict',
      message: `conflict with ${name}`,
      field,
    })),
  );
  const [first] = causes;
  const what =
    causes.length === 1 && first !== undefined
      ? `1 conflict: ${first.message}: ${first.field}`
      : `${String(causes.length)} conflicts: ${sorted.map(listText).join('\n')}`;
  const message = `Apply failed with ${what}`;
  return new ApiError({ code: 409, reason: 'Conflict', message, details: { causes } });
}

/** k8s sorts managers by the JSON that identifies them. */
function sortKey({ manager, operation, apiVersion, subresource }: Owner): string {
  const version = operation === 'Update' ? apiVersion : undefined;
  return JSON.stringify({
    manager,
    operation,
    apiVersion: version,
    subresource: subresource || undefined,
  });
}

function listText({ name, paths }: { name: string; paths: readonly string[] }): string {
  return [`conflicts with ${name}:`, ...paths.map((path) => `- ${path}`)].join('\n');
}

function ownerText({ manager, operation, apiVersion, subresource }: Owner): string {
  const through = subresource === '' ? '' : ` with subresource ${JSON.stringify(subresource)}`;
  const version = operation === 'Update' ? ` using ${apiVersion}` : '';
  return `${JSON.stringify(manager)}${through}${version}`;
}
