/** A Node of kind's configuration: its labels, taints and mounts. */
import { resolve } from 'node:path';
import {
  dnsSubdomainProblems,
  labelKeyProblems,
  labelValueProblems,
} from '../../apiserver/machinery/name-validation';
import type { Section } from '../../setup/kubeconfig/section';
import type { NamedNode } from '../../workloads';
import type { NodeMount } from '../../workloads/node-options';
import { CONTROL_PLANE } from '../../workloads/simulated-node';
import { realPathOf } from '../images/paths';
import { booleanAt, choiceAt } from './config-file';
import type { KubeadmPatches } from './kubeadm-patches';

/** One entry of `nodes`, and its place in the cluster. */
export interface NodeEntry {
  readonly section: Section;
  readonly name: string;
  readonly step: 'Init' | 'Join';
  readonly patches: KubeadmPatches;
  readonly isAlone: boolean;
}

const NOT_BALANCED = 'node.kubernetes.io/exclude-from-external-load-balancers';
const EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'] as const;

/** Throws for an unknown role. */
export function roleOf(node: Section): string {
  return choiceAt(node, 'role', ['control-plane', 'worker']);
}

/** Throws for what the API would reject, since such a Node would never register. */
export function planNode(entry: NodeEntry): NamedNode {
  const node = { name: entry.name, labels: labelsOf(entry), taints: taintsOf(entry) };
  const pairs = [
    ...Object.entries({ 'kubernetes.io/hostname': node.name, ...node.labels }),
    ...node.taints.map(({ key, value = '' }) => [key, value] as const),
  ];
  const [problem] = [
    ...dnsSubdomainProblems(node.name),
    ...pairs.flatMap(([key, value]) =>
      [...labelKeyProblems(key), ...labelValueProblems(value)].map(
        (why) => `${key}=${value}: ${why}`,
      ),
    ),
  ];
  if (problem !== undefined) throw new Error(`Node "${node.name}": ${problem}`);
  return { ...node, disk: { mounts: entry.section.sections('extraMounts').flatMap(mountOf) } };
}

/** Links are followed now, before a container could put one in the way. */
function mountOf(section: Section): readonly NodeMount[] {
  const hostPath = section.text('hostPath');
  const containerPath = section.text('containerPath');
  // An empty path must not stand for the working directory.
  if (hostPath === '' || containerPath === '') return [];
  const readOnly = booleanAt(section, 'readOnly');
  return [{ hostPath: realPathOf(hostPath), containerPath: resolve('/', containerPath), readOnly }];
}

function labelsOf({ section, patches, step, isAlone }: NodeEntry): NamedNode['labels'] {
  const given = section.section('labels');
  const labels = new Map(given.names.map((key) => [key, given.text(key)]));
  for (const pair of patches.takeList(
    `${step}Configuration.nodeRegistration.kubeletExtraArgs.node-labels`,
  )) {
    const [key = '', ...value] = pair.split('=');
    labels.set(key, value.join('='));
  }
  if (roleOf(section) === 'control-plane') {
    labels.set(CONTROL_PLANE, '');
    if (!isAlone) labels.set(NOT_BALANCED, '');
  }
  return Object.fromEntries(labels);
}

function taintsOf({ section, patches, step, isAlone }: NodeEntry): NamedNode['taints'] {
  const registration = `${step}Configuration.nodeRegistration`;
  const usual =
    roleOf(section) === 'worker' ? [] : [{ key: CONTROL_PLANE, value: '', effect: 'NoSchedule' }];
  const listed = patches.takeSections(`${registration}.taints`)?.map((each) => ({
    key: each.text('key'),
    value: each.text('value'),
    effect: each.text('effect'),
  }));
  const flagged = patches
    .takeList(`${registration}.kubeletExtraArgs.register-with-taints`)
    .map((text) => {
      const [, key = text, value = '', effect = ''] = /^([^=]*)(?:=(.*))?:(.*)$/.exec(text) ?? [];
      return { key, value, effect };
    });
  const taints = new Map(
    [...(listed ?? usual), ...flagged].map((each) => [`${each.key}:${each.effect}`, each]),
  );
  return [...taints.values()]
    .filter(({ key }) => !isAlone || key !== CONTROL_PLANE)
    .map((taint) => {
      const effect = EFFECTS.find((each) => each === taint.effect);
      if (effect !== undefined) return { ...taint, effect };
      throw new Error(`the effect of the taint ${taint.key} must be ${EFFECTS.join(' or ')}`);
    });
}
