/**
 * The stored form of Pod rules: one ConfigMap, with each rule as JSON under its id. Unlike faults,
 * rules are cluster state, so they reach the API server that runs the kubelet, survive a restart,
 * and are part of snapshots and forks.
 */
import type { ConfigMap } from '../../apiserver/controllers';
import { isJsonObject, parseJsonText } from '../../apiserver/machinery/json';
import { badRequest, isApiError } from '../../apiserver/machinery/status';
import { parsePodRule, type PodRuleSpec, type PodRuleStatus } from './spec';

/** Where the rules are stored. */
export const RULES_CONFIG_MAP = { namespace: 'kube-system', name: 'keelson-pod-rules' } as const;

/** The result of {@link decodeRules}. */
export interface StoredRules {
  /** Oldest first. */
  readonly rules: readonly PodRuleStatus[];
  /** A message for each entry that was skipped, which only an edit of the ConfigMap can cause. */
  readonly problems: readonly string[];
}

/** Reads the ConfigMap, which is absent until the first rule is added. */
export function decodeRules(configMap: ConfigMap | undefined): StoredRules {
  const rules: PodRuleStatus[] = [];
  const problems: string[] = [];
  for (const [id, text] of Object.entries(configMap?.data ?? {})) {
    try {
      rules.push({ id, spec: decodeRule(id, text) });
    } catch (error) {
      if (!isApiError(error)) throw error;
      problems.push(`rule "${id}" is ignored: ${error.message}`);
    }
  }
  return { rules: rules.sort((a, b) => Number(a.id) - Number(b.id)), problems };
}

function decodeRule(id: string, text: string): PodRuleSpec {
  if (!/^\d{1,15}$/.test(id)) throw badRequest('its key must be a number');
  const parsed = parseJsonText(text);
  if (parsed.kind === 'invalid' || !isJsonObject(parsed.value)) {
    throw badRequest('it must be a JSON object');
  }
  return parsePodRule(parsed.value);
}
