/** `k.pods` and `k.nodes`: failures of simulated Pods and Nodes, through `/keelson/v1/`. */
import type { AddedPodRule, PodRuleSpec, PodRuleStatus } from '../../workloads';
import {
  checkArgument,
  isOptions,
  OBJECT,
  rejectExtra,
  type Rule,
} from '../../base/arguments/check-fields';
import { ControlError } from '../../admin/api/client';
import type { ClientFor } from './wait-for';

/** An installed rule. */
export interface PodRule extends AddedPodRule {
  /** Ends the rule. Containers that it made fail start again at once. */
  remove(): Promise<void>;
}

/** The rules that decide what simulated containers do. They need the option `workloads`. */
export interface Pods {
  /** The rule applies to running Pods and to those created after this resolves. */
  add(spec: PodRuleSpec): Promise<PodRule>;
  /** Oldest first. */
  list(): Promise<PodRuleStatus[]>;
  /** Removes all rules, and returns them. */
  clear(): Promise<PodRuleStatus[]>;
}

/** The simulated Nodes. They need the option `workloads`. */
export interface Nodes {
  /** Stops a Node's kubelet. The Node becomes NotReady, and its Pods are evicted in time. */
  fail(name: string): Promise<void>;
  /** Starts a failed Node's kubelet again. */
  recover(name: string): Promise<void>;
}

interface RuleList {
  readonly items: PodRuleStatus[];
}

/** Checks `match`. A RegExp or Map would be sent as `{}`, which matches every Pod. */
const MATCH: Rule = {
  expected: 'an object of fields to match',
  accepts: (value) => value === undefined || isOptions(value),
};
const LABELS: Rule = {
  expected: 'an object of strings, or a selector',
  accepts: (value) => typeof value === 'string' || MATCH.accepts(value),
};
const NODE_NAME: Rule = {
  expected: "a Node's name, such as keelson-node-1",
  accepts: (value) => typeof value === 'string' && /^[a-z\d][a-z\d.-]*$/.test(value),
};

/** Implements {@link Pods}. */
export function podsOf(clientFor: ClientFor): Pods {
  return {
    add: async (body) => {
      checkArgument('pods.add', 'spec', body, OBJECT);
      checkArgument('pods.add', 'match', body.match, MATCH);
      checkArgument('pods.add', 'match.labels', body.match?.labels, LABELS);
      const rule = await clientFor('pods.add')
        .call<AddedPodRule>('POST', 'pod-rules', { body })
        .catch(rejectSpec);
      let isRemoved = false;
      const remove = async (): Promise<void> => {
        if (!isRemoved) await clientFor('remove').call('DELETE', `pod-rules/${rule.id}`);
        isRemoved = true;
      };
      return { ...rule, remove };
    },
    list: async () => (await clientFor('pods.list').call<RuleList>('GET', 'pod-rules')).items,
    clear: async (...extra: unknown[]) => {
      rejectExtra('pods.clear', extra, 'It removes all rules. For one, call rule.remove().');
      return (await clientFor('pods.clear').call<RuleList>('DELETE', 'pod-rules')).items;
    },
  };
}

/** Rethrows a 400 as a `TypeError`. Only the server knows which options each action has. */
function rejectSpec(error: unknown): never {
  if (!(error instanceof ControlError) || error.status !== 400) throw error;
  throw new TypeError(`pods.add: ${error.message}`, { cause: error });
}

/** Implements {@link Nodes}. */
export function nodesOf(clientFor: ClientFor): Nodes {
  const change = async (verb: keyof Nodes, name: string): Promise<void> => {
    checkArgument(`nodes.${verb}`, 'name', name, NODE_NAME);
    await clientFor(`nodes.${verb}`).call('POST', `nodes/${name}/${verb}`);
  };
  return { fail: (name) => change('fail', name), recover: (name) => change('recover', name) };
}
