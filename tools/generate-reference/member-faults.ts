/** The faults of `cluster.inject`, from the table that injects them. */
import { INJECT_RULES } from '../../testing/cluster/handle/inject-calls';
import { replicasNeededBy } from '../../testing/faults/table/check-request';
import type { NamedFault } from '../../testing/faults/table/fault';
import { FAULTS } from '../../testing/faults/table/table';
import { code, fromHelp, table } from './markdown';

const MEMBERS = { replica: 'a replica', apiserver: 'an API server', any: 'any' } as const;

/** The blocks of one section. */
export function memberFaultsSection(): readonly string[] {
  const rows = FAULTS.map((fault) => [
    code(fault.name),
    fault.group,
    fromHelp(fault.summary),
    fault.member === undefined ? '' : MEMBERS[fault.member],
    (fault.takes ?? []).map(code).join(', '),
    needsOf(fault),
  ]);
  const values = Object.entries(INJECT_RULES).map(([name, { expected }]) => [code(name), expected]);
  return [
    '## Faults of members',
    'A test passes one of these names to `inject` of a cluster from `startCluster`. Each fault ' +
      'takes a `seed`, from which it draws what its [options](testing.md#injectoptions) leave ' +
      'open. The effect describes it without options. With `member`, it acts on that member.',
    table(['fault', 'group', 'effect', '`member`', 'also takes', 'needs'], rows),
    'A fault that needs a C compiler simulates the disk. The first such fault at a replica ' +
      'restarts it gracefully, and returns the leadership to it if it led.',
    '### Options of `inject`',
    table(['option', 'value'], values),
  ];
}

function needsOf(fault: NamedFault): string {
  const replicas = replicasNeededBy(fault);
  return [
    ...(replicas > 1 ? [`${replicas} replicas`] : []),
    ...(fault.member === 'apiserver' ? ['an API server'] : []),
    ...(fault.usesDisks === true ? ['Linux, a C compiler'] : []),
  ].join(', ');
}
