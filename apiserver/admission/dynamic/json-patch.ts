/** Applies the JSON patch of a webhook or policy, with the errors of Go's json-patch library. */
import { textAt } from '../../machinery/fields';
import { applyJsonPatch, parseJsonPatch } from '../../machinery/json-patch';
import type { Json, JsonObject } from '../../machinery/object';

/** The patched document, or why there is none. */
export type PatchResult =
  | { readonly kind: 'patched'; readonly value: Json }
  | { readonly kind: 'failed' | 'testFailed'; readonly message: string };

const OPERATIONS = ['add', 'remove', 'replace', 'move', 'copy', 'test'];

/** Leaves `object` unchanged. */
export function patchObject(object: JsonObject, patch: readonly Json[]): PatchResult {
  const parsed = parseJsonPatch(patch);
  if (parsed.kind === 'invalid') {
    return { kind: 'failed', message: describeMalformed(patch) ?? parsed.message };
  }
  const result = applyJsonPatch(object, parsed.operations);
  if (result.kind === 'patched') return result;
  if (result.kind === 'tooDeep') return { kind: 'failed', message: result.message };
  return result.problem === 'testing value failed'
    ? { kind: 'testFailed', message: `testing value ${result.path} failed: test failed` }
    : { kind: 'failed', message: describe(result) };
}

function describeMalformed(patch: readonly Json[]): string | undefined {
  const operation = patch.find((each) => parseJsonPatch([each]).kind === 'invalid');
  const op = textAt(operation, 'op') || 'unknown';
  const path = textAt(operation, 'path');
  if (!OPERATIONS.includes(op)) return `Unexpected kind: ${op}`;
  return path.startsWith('/') ? undefined : describe({ op, path, problem: 'missing path' });
}

function describe({ op, path, problem }: Record<'op' | 'path' | 'problem', string>): string {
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
