/**
 * Defaults of built-in types (K88): what controllers rely on and clients leave out. They are hand
 * tables, since no package carries what Go code sets.
 */
import type { KubernetesObject } from '../../../machinery/object';
import { ofObject } from './fill';
import { otherDefaults } from './others';

export { inFieldOrder } from './fill';

/** The function that fills in the defaults of a resource. */
export function defaultsOf({
  resource,
}: {
  readonly resource: string;
}): (object: KubernetesObject) => KubernetesObject {
  const fill = otherDefaults[resource];
  return fill === undefined ? (object) => object : ofObject(fill);
}
