/** The diff of two states of an object, as text. */
import type { StructuredPatchHunk } from 'diff';
import { structuredPatch } from '../../../base/bundled/diff';
import { objectAt, withoutFields } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { stringifyYaml } from '../../machinery/yaml';
import type { InspectedObject, ObjectPair } from './contract';

/** Bounds the quadratic diff search. A larger change is shown as a replacement of all lines. */
const CHANGED_LINES_MAX = 400;

/** Unified hunks, without the two fields that change on every write; empty if nothing else did. */
export function yamlDiff({ previous, object }: ObjectPair): string {
  const before = yamlOf(previous);
  const after = yamlOf(object);
  const options = { context: 3, maxEditLength: CHANGED_LINES_MAX };
  const patch = structuredPatch('', '', before, after, '', '', options);
  return (patch?.hunks ?? [replacement(before, after)]).map(formatHunk).join('\n');
}

function yamlOf(state: InspectedObject | undefined): string {
  if (state === undefined) return '';
  const object = state as JsonObject;
  const metadata = withoutFields(objectAt(object, 'metadata'), 'managedFields', 'resourceVersion');
  return stringifyYaml({ ...object, metadata });
}

function replacement(before: string, after: string): StructuredPatchHunk {
  const removed = before.split('\n').slice(0, -1);
  const added = after.split('\n').slice(0, -1);
  const lines = [...removed.map((line) => `-${line}`), ...added.map((line) => `+${line}`)];
  return { oldStart: 1, oldLines: removed.length, newStart: 1, newLines: added.length, lines };
}

function formatHunk(hunk: StructuredPatchHunk): string {
  const range = (start: number, lines: number): string => `${lines === 0 ? 0 : start},${lines}`;
  const ranges = `-${range(hunk.oldStart, hunk.oldLines)} +${range(hunk.newStart, hunk.newLines)}`;
  return [`@@ ${ranges} @@`, ...hunk.lines].join('\n');
}
