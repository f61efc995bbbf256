/**
 * The `chaos` preset. A correct client converges under it, because it breaks no API guarantee: it
 * invents no 404 or 409, loses no event, and keeps consistent reads consistent.
 */
import type { ChaosSpec, RuleSpec } from './spec';

/** The rules of the preset, each with a random stream of its own. */
export function chaosRules({ probability = 0.1, seed = 0 }: ChaosSpec): readonly RuleSpec[] {
  const perFailure = probability / 5;
  const often = Math.min(1, 3 * probability);
  const rules: readonly RuleSpec[] = [
    { action: 'delay', ms: 0, jitterMs: 200, probability },
    { action: 'error', code: 429, probability: perFailure },
    { action: 'error', code: 500, probability: perFailure },
    { action: 'error', code: 503, probability: perFailure },
    { action: 'connection-reset', probability: perFailure },
    { action: 'commit-then-timeout', probability: perFailure },
    { action: 'stale-read', revisions: 5, probability: often },
    { action: 'watch-lag', ms: 0, jitterMs: 300, probability: often },
    { action: 'watch-expire', ms: 1000, jitterMs: 4000, probability: often },
    // Every watch ends. Otherwise clients would soon be left with those that drew no fault.
    { action: 'watch-close', ms: 2000, jitterMs: 8000, probability: Math.ceil(probability) },
  ];
  return rules.map((rule, index) => ({ ...rule, seed: `${seed}/${index}` }));
}
