/** The thread that all links of a cluster run on; `threaded-links.ts` starts it. */
import { parentPort } from 'node:worker_threads';
import { Links, type Direction } from '../../../testing/faults/links';
import type { Flow } from '../../../testing/faults/relay';

/** A command to the thread. Commands are executed in order. */
export type LinkOrder =
  | {
      readonly kind: 'open';
      readonly id: number;
      readonly dialler: string;
      readonly listener: string;
      readonly address: string;
    }
  | {
      readonly kind: 'impose';
      readonly id: number;
      readonly directions: readonly Direction[];
      readonly flow: Partial<Flow>;
    }
  /** Lifts the fault that was imposed with this id. */
  | { readonly kind: 'lift'; readonly id: number }
  | { readonly kind: 'reset' | 'halfOpen'; readonly one: string; readonly other: string }
  | { readonly kind: 'closeTo'; readonly listener: string };

/** The thread's response to `open`: the port of the proxy with this id. */
export interface OpenedWay {
  readonly id: number;
  readonly port: number;
}

const links = new Links();
const imposed = new Map<number, () => void>();

async function open(order: Extract<LinkOrder, { readonly kind: 'open' }>): Promise<void> {
  const port = await links.open(order.dialler, order.listener, order.address);
  parentPort?.postMessage({ id: order.id, port } satisfies OpenedWay);
}

parentPort?.on('message', (order: LinkOrder) => {
  if (order.kind === 'open') void open(order);
  else if (order.kind === 'impose') {
    imposed.set(order.id, links.impose(order.directions, order.flow));
  } else if (order.kind === 'lift') {
    imposed.get(order.id)?.();
    imposed.delete(order.id);
  } else if (order.kind === 'closeTo') links.closeTo(order.listener);
  else links[order.kind](order.one, order.other);
});
