/** What an administrator would install or allow on a Node, which no API object shows. Pure. */
import type { Node } from '../../apiserver/controllers';
import { matchesGlob } from '../patterns';

/** Lists sysctls, runtime handlers, security profiles and CSI drivers, separated by commas. */
const PROVIDES = 'keelson.dev/provides';

/** Whether the Node's annotation names it. */
export function provides(node: Node, name: string): boolean {
  const patterns = node.metadata.annotations?.[PROVIDES]?.split(',') ?? [];
  return patterns.some((pattern) => matchesGlob(pattern.trim(), name));
}

/** The remedy, to append to the kubelet's message. */
export function howToProvide(name: string): string {
  return ` (if your Nodes have it: kubectl annotate nodes --all ${PROVIDES}=${name})`;
}
