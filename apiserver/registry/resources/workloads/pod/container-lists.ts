/** Visiting all containers of a pod spec. */
import { objectsAt, textAt } from '../../../../machinery/fields';
import type { Json, JsonObject } from '../../../../machinery/object';
import { all, each, inside, type Fill } from '../../defaults/fill';
import { collect, type Check } from '../../validation/check';

/** The fields that hold containers, in the order in which they start. */
export const containerLists = ['initContainers', 'containers', 'ephemeralContainers'] as const;

/** The fields of a pod's status that hold the statuses of containers. */
export const containerStatusLists = [
  'initContainerStatuses',
  'containerStatuses',
  'ephemeralContainerStatuses',
] as const;

/** A container and its field path. */
export interface LocatedContainer {
  readonly container: JsonObject;
  readonly path: string;
}

/** All containers of the spec at `at`. */
export function containersOf(spec: Json | undefined, at = 'spec'): readonly LocatedContainer[] {
  const found: LocatedContainer[] = [];
  for (const list of containerLists) {
    objectsAt(spec, list).forEach((container, i) =>
      found.push({ container, path: `${at}.${list}[${i}]` }),
    );
  }
  return found;
}

export function containerNames(spec: Json | undefined): readonly string[] {
  return containersOf(spec).map(({ container }) => textAt(container, 'name'));
}

/** Checks all containers of a spec. */
export function everyContainer(check: Check): Check {
  return (spec, at) =>
    collect(containersOf(spec, at), ({ container, path }) => check(container, path));
}

/** The items of a list by their `name`. */
export function byName(items: readonly JsonObject[]): ReadonlyMap<string, JsonObject> {
  return new Map(items.map((item) => [textAt(item, 'name'), item]));
}

/** Applies a fill to all containers of a spec. */
export function inContainers(fill: Fill): Fill {
  return all(...containerLists.map((list) => each(list, fill)));
}

/** Applies a fill to all probes and hooks of a spec. */
export function inHandlers(fill: Fill): Fill {
  return inContainers(
    all(
      inside('livenessProbe', fill),
      inside('readinessProbe', fill),
      inside('startupProbe', fill),
      inside('lifecycle', inside('postStart', fill), inside('preStop', fill)),
    ),
  );
}
