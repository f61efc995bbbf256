/** How the parts of the simulation recognize a simulated Node and its state. */
import type { Node } from '../apiserver/controllers';
import { SIMULATED_LABEL } from '../apiserver/workbench-surface';

export { SIMULATED_LABEL };

/** With the value `true`, marks a simulated Node whose kubelet has stopped. */
export const FAILED_ANNOTATION = 'keelson.dev/failed';
/** The label and the taint of a control-plane Node. */
export const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';
/** The well-known label of a Node's zone. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';

/** Whether the simulation manages the Node and runs its Pods. */
export function isSimulated(node: Node): boolean {
  return node.metadata.labels?.[SIMULATED_LABEL] === 'true';
}

/** Whether a simulated Node has been made to fail. */
export function hasFailed(node: Node): boolean {
  return node.metadata.annotations?.[FAILED_ANNOTATION] === 'true';
}

/** The name of a Node that the simulation registers, counted from 1. */
export function nodeName(number: number): string {
  return `keelson-node-${number}`;
}

/** The inverse of {@link nodeName}; undefined for any other name. */
export function nodeNumber(name: string): number | undefined {
  const digits = /^keelson-node-([1-9]\d{0,3})$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
