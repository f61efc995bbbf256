/** The flags that `keelson run` and `keelson findings` share. */
import { InvalidArgumentError, Option } from 'commander';
import {
  CLIENT_KINDS,
  DIFFERENCE_KINDS,
  WORKLOAD_KINDS,
  type FindingKind,
} from '../../apiserver/control/finding-contract';
import { intervalMs } from './parsers';

/** The kinds that `all` selects. `DIFFERENCE_KINDS` would fail most runs that have containers. */
const ALL = [...CLIENT_KINDS, ...WORKLOAD_KINDS];
const KINDS = [...ALL, ...DIFFERENCE_KINDS];

export interface FindingFlags {
  /** True for the kinds about clients. */
  readonly failOnFindings?: true | readonly FindingKind[];
  /** In milliseconds. */
  readonly finalizerTimeout?: number;
}

/** The flags of {@link FindingFlags}. */
export function findingOptions(): readonly Option[] {
  return [
    new Option(
      '--fail-on-findings [kinds]',
      'exit with 1 if there are findings about clients, or of the given kinds; all means ' +
        `${ALL.join(', ')}; other kinds: ${DIFFERENCE_KINDS.join(', ')}`,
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
    const kind = KINDS.find((each) => each === name.trim());
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(`Expected one or more of ${KINDS.join(', ')}, or all.`);
  });
  return [...(typeof earlier === 'object' ? earlier : []), ...kinds];
}
