/** Finds the rule that applies to a container. Pure. */
import type { Container, Pod } from '../../apiserver/controllers';
import {
  labelsSatisfy,
  parseLabelSelector,
  type LabelRequirement,
} from '../../apiserver/machinery/label-selector';
import { matchesAny, matchesImage } from '../patterns';
import type { PodMatch, PodRuleSpec } from './spec';

type Named = Pick<Container, 'name' | 'image'>;

interface CompiledRule {
  readonly spec: PodRuleSpec;
  readonly requirements: readonly LabelRequirement[];
}

/** The actions that are a property of the image, and so affect init containers too. */
const IMAGE_FAULTS: readonly PodRuleSpec['action'][] = ['crash', 'out-of-memory', 'pull-error'];

/** The actions that leave a container's run to the other rules. */
const COMBINING: readonly PodRuleSpec['action'][] = ['slow-stop', 'ignore-missing'];

/** A set of valid rules. Where several match, the newest applies. */
export class PodRules {
  readonly #newestFirst: readonly CompiledRule[];

  /** Takes the rules in the order in which they were added. */
  constructor(specs: readonly PodRuleSpec[] = []) {
    this.#newestFirst = specs
      .map((spec) => ({ spec, requirements: requirementsOf(spec.match?.labels) }))
      .reverse();
  }

  /** The rule for a container until its Pod is deleted. */
  forContainer(pod: Pod, container: Named): PodRuleSpec | undefined {
    return this.#newestFirst.find(
      (rule) => !COMBINING.includes(rule.spec.action) && applies(rule, pod, container),
    )?.spec;
  }

  /** Whether the Pod starts although a Secret, ConfigMap or key is missing. */
  ignoresMissing(pod: Pod): boolean {
    return this.#newestFirst.some(
      (rule) => rule.spec.action === 'ignore-missing' && appliesToPod(rule, pod),
    );
  }

  /** Whether any rule matches a container of the Pod. */
  matches(pod: Pod): boolean {
    return this.#newestFirst.some((rule) => appliesToPod(rule, pod));
  }

  /** How long a container takes to exit when its Pod is deleted. */
  stopMs(pod: Pod, container: Named): number {
    for (const rule of this.#newestFirst) {
      if (rule.spec.action === 'slow-stop' && applies(rule, pod, container)) return rule.spec.ms;
    }
    return 0;
  }
}

function appliesToPod(rule: CompiledRule, pod: Pod): boolean {
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec;
  const all = [...initContainers, ...containers, ...ephemeralContainers];
  return all.some((container) => applies(rule, pod, container));
}

function applies({ spec, requirements }: CompiledRule, pod: Pod, container: Named): boolean {
  const { action, match = {} } = spec;
  const { namespace = '', name, labels = {} } = pod.metadata;
  const isAppContainer = pod.spec.containers.some((each) => each.name === container.name);
  const isImageFault = match.image !== undefined && IMAGE_FAULTS.includes(action);
  return (
    (isAppContainer || isImageFault || match.container !== undefined) &&
    matchesAny(match.namespace, [namespace]) &&
    matchesAny(match.name, [name]) &&
    matchesAny(match.container, [container.name]) &&
    matchesImage(match.image, container.image ?? '') &&
    requirements.every((each) => labelsSatisfy(labels, each))
  );
}

function requirementsOf(labels: PodMatch['labels'] = {}): readonly LabelRequirement[] {
  if (typeof labels === 'string') return parseLabelSelector(labels, { acceptsAnyBound: true });
  return Object.entries(labels).map(([key, value]) => ({ key, operator: 'in', values: [value] }));
}
