/** Applies the JSON patch of a webhook or policy, with the errors of Go's json-patch library. */
import { textAt } from '../../machinery/fields';
import { applyJsonPatch, parseJsonPatch, type PatchResult } from '../../machinery/json-patch';
import type { Json, JsonObject } from '../../machinery/object';

/** The patched document, or why there is none. */
export type PatchOutcome =
  | { readonly kind: 'patched'; readonly value: Json }
  | { readonly kind: 'failed' | 'testFailed'; readonly message: string };

const OPERATIONS = ['add', 'remove', 'replace', 'move', 'copy', 'test'];

/** Leaves `object` unchanged. */
export function patchObject(object: JsonObject, patch: readonly Json[]): PatchOutcome {
  const parsed = parseJsonPatch(patch);
  if (parsed.kind === 'invalid') {
    const names = patch.map((operation) => textAt(operation, 'op') || 'unknown');
    const unknown = names.find((name) => !OPERATIONS.includes(name));
    const message = unknown === undefined ? parsed.message : `Unexpected kind: ${unknown}`;
    return { kind: 'failed', message };
  }
  const result = applyJsonPatch(object, parsed.operations);
  if (result.kind === 'patched') return result;
  return result.problem === 'testing value failed'
    ? { kind: 'testFailed', message: `testing value ${result.path} failed: test failed` }
    : { kind: 'failed', message: describe(result) };
}

function describe({ op, path, problem }: PatchResult & { kind: 'failed' }): string {
  if (problem === 'missing path') {
    const shown = op === 'add' || op === 'remove' ? `"${path}"` : path;
    return `${op} operation does not apply: doc is missing path: ${shown}: missing value`;
  }
  const key = path.slice(path.lastIndexOf('/') + 1);
  const detail = problem.endsWith('nonexistent key')
    ? `${problem}: ${key}: missing value`
    : problem;
  return `error in ${op} for path: '${path}': ${detail.replace(/^unable/, 'Unable')}`;
}
