/** `runCampaign` for a test. */
import type { StoreCluster } from '../cluster/cluster';
import type { StoreClusterOptions } from '../cluster/options';
import type { CampaignOptions, CampaignResult } from './contract';

/** Options of `runCampaign` for a store without the Kubernetes API. */
export interface StoreCampaignOptions extends Omit<CampaignOptions<StoreCluster>, 'cluster'> {
  readonly cluster: Omit<StoreClusterOptions, 'dataDir' | 'signal'>;
}

/**
 * Runs copies of a program on a new cluster, under faults that a seed draws. It rejects if the
 * check fails or keelson finds a mistake, with the report as the message and a
 * {@link CampaignResult} as `result`. Either way no process is left. See docs/fault-tests.md.
 */
export async function runCampaign(options: StoreCampaignOptions): Promise<CampaignResult>;
// eslint-disable-next-line @typescript-eslint/unified-signatures -- it types the callbacks
export async function runCampaign(options: CampaignOptions): Promise<CampaignResult>;
export async function runCampaign(
  options: CampaignOptions | StoreCampaignOptions,
): Promise<CampaignResult> {
  // Loaded here because of the store's client, which would slow every import of the kit.
  const { planOf } = require('./options') as typeof import('./options');
  const { Campaign } = require('./campaign') as typeof import('./campaign');
  const { replayOptions } = require('./report') as typeof import('./report');
  const plan = planOf(options);
  const campaign = new Campaign(plan, (steps) => replayOptions(plan.seed, steps));
  const { result, text } = await campaign.run();
  if (result.failure !== undefined) throw Object.assign(new Error(text), { result });
  return result;
}
