/** Bugs in the TLS settings of `keelson etcd`. */
import { test, type Mutant } from './mutant';

const TLS = test('cli/commands/etcd/tls');

/** Each admits a connection that a setting forbids. */
export const TLS_MUTANTS: readonly Mutant[] = [
  {
    name: 'TLS resumption hides a revoked issuer',
    rule: 'N1',
    patches: [
      {
        file: 'runtime/replica/port-tls.ts',
        old: `needsWholeChain: revoked !== undefined`,
        new: `needsWholeChain: false`,
      },
    ],
    killers: [TLS],
  },
  {
    name: 'TLS dials verify no server without a CA file',
    rule: 'N1',
    patches: [
      {
        file: 'runtime/replica/port-tls.ts',
        old: `isServerUnverified: tls.selfSignedDays !== undefined`,
        new: `isServerUnverified: ca === undefined`,
      },
    ],
    killers: [TLS],
  },
];
