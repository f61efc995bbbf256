/** The flags that `keelson run` and `keelson findings` share. */
import { InvalidArgumentError, Option } from 'commander';
import {
  CLIENT_KINDS,
  DIFFERENCE_KINDS,
  WORKLOAD_KINDS,
} from '../../apiserver/control/finding-contract';
import { STORE_FINDING_KINDS } from '../../store/faults/contract';
import { intervalMs } from './parsers';

const KINDS = [
  ...new Set([...CLIENT_KINDS, ...STORE_FINDING_KINDS, ...WORKLOAD_KINDS, ...DIFFERENCE_KINDS]),
];
type FindingKind = (typeof KINDS)[number];
/** The kinds that `all` selects. `limitation` would fail most runs that have containers. */
const ALL = KINDS.filter((kind) => kind !== 'limitation');

export interface FindingFlags {
  /** True for the kinds about clients, and `false-pass`. Empty for `none`. */
  readonly failOnFindings?: true | readonly FindingKind[];
  /** In milliseconds. */
  readonly finalizerTimeout?: number;
}

/** The flags of {@link FindingFlags}. */
export function findingOptions(): readonly Option[] {
  return [
    new Option(
      '--fail-on-findings [kinds]',
      'exit with 1 if there are findings about clients or a false-pass, or else of the given kinds; ' +
        `all means ${ALL.join(', ')}; also limitation and none (default for run: false-pass)`,
    ).argParser(findingKinds),
    new Option(
      '--finalizer-timeout <time>',
      'how long a terminating object may stay unchanged before it is a finding (default: 3s)',
    ).argParser(intervalMs),
  ];
}

function findingKinds(text: string, earlier: FindingFlags['failOnFindings']): FindingKind[] {
  const kinds = text.split(',').flatMap((name) => {
    if (name.trim() === 'all') return ALL;
    if (name.trim() === 'none') return [];
    const kind = KINDS.find((each) => each === name.trim());
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(`Expected one or more of ${KINDS.join(', ')}, all or none.`);
  });
  return [...(typeof earlier === 'object' ? earlier : []), ...kinds];
}
