/** Helpers for inspecting a pod or pod template, and for describing its violations. */
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';

/** The parts of a pod or template that the checks read. */
export interface CheckedPod {
  readonly annotations: Readonly<Record<string, string>>;
  readonly spec: JsonObject;
}

/** All containers, in the order in which messages name them. */
export function containersOf({ spec }: CheckedPod): readonly JsonObject[] {
  return ['initContainers', 'containers', 'ephemeralContainers'].flatMap((kind) =>
    objectsAt(spec, kind),
  );
}

/** `containers "a", "b"` for those that satisfy `isSo`; empty if there are none. */
export function containersThat(pod: CheckedPod, isSo: (container: JsonObject) => boolean): string {
  const names = containersOf(pod)
    .filter(isSo)
    .map((container) => textAt(container, 'name'));
  return names.length === 0 ? '' : `${plural('container', names.length)} ${quoted(names)}`;
}

/** `pod and containers "a", "b"` for those whose security context satisfies `isSo`. */
export function settersOf(pod: CheckedPod, isSo: (context: JsonObject) => boolean): string {
  const context = (owner: JsonObject): JsonObject => objectAt(owner, 'securityContext');
  const containers = containersThat(pod, (container) => isSo(context(container)));
  return [isSo(context(pod.spec)) ? 'pod' : '', containers].filter(Boolean).join(' and ');
}

/** The values, sorted and without duplicates. */
export function sorted(values: readonly string[]): readonly string[] {
  return [...new Set(values)].sort();
}

/** Formats values as `"a", "b"`. */
export function quoted(values: readonly string[]): string {
  return values.map((value) => `"${value}"`).join(', ');
}

/** A noun in the singular or plural, to match `count`. */
export function plural(word: string, count: number): string {
  return count === 1 ? word : `${word}s`;
}
