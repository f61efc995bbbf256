/** The flags that `keelson run` and `keelson findings` share. */
import { InvalidArgumentError, Option } from 'commander';
import { FINDING_KINDS, type FindingKind } from '../../apiserver/control/findings/finding';
import { intervalMs } from './parsers';

/** What {@link findingOptions} set. */
export interface FindingFlags {
  /** True for all kinds. */
  readonly failOnFindings?: true | readonly FindingKind[];
  /** In milliseconds. */
  readonly finalizerTimeout?: number;
}

/** The flags of {@link FindingFlags}. */
export function findingOptions(): readonly Option[] {
  return [
    new Option(
      '--fail-on-findings [kinds]',
      `exit with 1 if there are findings, or findings of these kinds: ${FINDING_KINDS.join(', ')}`,
    ).argParser(findingKinds),
    new Option(
      '--finalizer-timeout <time>',
      'how long a terminating object may stay unchanged before it is a finding (default: 3s)',
    ).argParser(intervalMs),
  ];
}

function findingKinds(text: string, earlier: FindingFlags['failOnFindings']): FindingKind[] {
  const kinds = text.split(',').map((name) => {
    const kind = FINDING_KINDS.find((each) => each === name.trim());
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(`Expected one or more of ${FINDING_KINDS.join(', ')}.`);
  });
  return [...(typeof earlier === 'object' ? earlier : []), ...kinds];
}
