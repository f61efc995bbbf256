/** Rules that make simulated Pods and Nodes fail. See docs/kubernetes/workloads.md. */
export { PodRules } from './pod-rules';
export type { AddedPodRule, PodMatch, PodRuleSpec, PodRuleStatus } from './spec';
export { decodeRules, RULES_CONFIG_MAP } from './stored-rules';
export { parsePodRule } from './spec';
export { ruleRoutes } from './routes';
