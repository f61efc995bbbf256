/** Where a provisioned volume can be used. It is placed as a cloud's zonal disk is. Pure. */
import type {
  Node,
  PersistentVolumeClaim,
  StorageClass,
  VolumeNodeAffinity,
} from '../../apiserver/controllers';
import { ZONE_LABEL } from '../simulated-node';
import { servesManyNodes } from '../volume-matching';

/** The allowed values of some Node labels. */
type Term = readonly { readonly key: string; readonly values: readonly string[] }[];

/**
 * A volume for one Node is in the zone of the selected Node, or else in one of the class's allowed
 * topologies. A volume for many Nodes is in all of those. Undefined if every Node can use it.
 */
export function nodeAffinityFor(
  claim: PersistentVolumeClaim,
  { allowedTopologies = [] }: StorageClass,
  selected: Node | undefined,
): VolumeNodeAffinity | undefined {
  const allowed = allowedTopologies.map(({ matchLabelExpressions = [] }) => matchLabelExpressions);
  const terms = servesManyNodes(claim)
    ? allowed
    : [selected === undefined ? chosenFor(claim, allowed) : around(selected, allowed)];
  const nodeSelectorTerms = terms
    .filter((term) => term.length > 0)
    .map((term) => ({
      matchExpressions: term.map((each) => ({ ...each, operator: 'In' as const })),
    }));
  return nodeSelectorTerms.length === 0 ? undefined : { required: { nodeSelectorTerms } };
}

function around({ metadata: { labels = {} } }: Node, allowed: readonly Term[]): Term {
  const keys = new Set([ZONE_LABEL, ...allowed.flat().map(({ key }) => key)]);
  return [...keys].flatMap((key) => (labels[key] ? [{ key, values: [labels[key]] }] : []));
}

/** The claims of a StatefulSet take turns by ordinal, or its replicas could not spread. */
function chosenFor({ metadata }: PersistentVolumeClaim, allowed: readonly Term[]): Term {
  const ordinal = Number(/-(\d{1,9})$/.exec(metadata.name)?.[1] ?? 0);
  const round = Math.floor(ordinal / allowed.length);
  return (allowed[ordinal % allowed.length] ?? []).map(({ key, values }) => ({
    key,
    values: values.slice(round % values.length).slice(0, 1),
  }));
}
