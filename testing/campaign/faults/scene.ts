/** What a fault of a campaign is, and what it may use. */
import type { Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import type { StoreClient } from '../../../store/client';
import type { Cluster, StoreCluster } from '../../cluster/cluster';
import type { Copies } from '../run/copies';
import type { Choice } from '../schedule';
import type { Traffic } from '../traffic/traffic';

export interface Scene {
  readonly cluster: StoreCluster | Cluster;
  /** A client that no fault of requests reaches. */
  readonly store: StoreClient;
  readonly copies: Copies;
  /** The store, the API or both: whatever the copies use. */
  readonly sides: readonly Traffic[];
  readonly clock: Clock;
  /** Fixed by the seed and the step. */
  readonly random: Random;
  /** Adds a line to the timeline. */
  readonly say: (text: string) => void;
  /** Both waits reject when the campaign is interrupted. */
  readonly wait: (ms: number) => Promise<void>;
  /** Polls until the condition holds, and resolves with whether it did in time. */
  readonly until: (holds: () => Promise<boolean>, timeoutMs: number) => Promise<boolean>;
  /** Ends the load of this round, so that no later write covers up what a copy has missed. */
  readonly stopLoad: () => Promise<void>;
}

export interface CampaignFault extends Choice {
  readonly summary: string;
  /** Set if the check must follow, since a restart could hide the damage. */
  readonly endsRound?: boolean;
  /** Injects and heals. Resolves with false if the program gave it nothing to act on. */
  readonly run: (scene: Scene) => Promise<boolean>;
}

/** A fault that acts on the store's traffic and on the API's, one after the other. */
export function onEachSide(
  run: (scene: Scene, side: Traffic) => Promise<boolean>,
): CampaignFault['run'] {
  return async (scene) => {
    let hasActed = false;
    for (const side of scene.sides) hasActed = (await run(scene, side)) || hasActed;
    return hasActed;
  };
}

/** A whole number of milliseconds between two bounds. */
export function drawMs({ random }: Scene, least: number, most: number): number {
  return least + random.below(most - least + 1);
}

/** `2.5 s`. */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
