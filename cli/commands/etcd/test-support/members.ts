/** Members in this process, from etcd's flags. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { RealClock, systemRandom } from '../../../../base/node';
import { nullLogger, type LogFields } from '../../../../base/ports/logger';
import { startEtcdMember } from '../../../../runtime/etcd/member/start-member';
import { planMembers } from '../../../../runtime/replica/test-support/real-members';
import type { RunningService } from '../../../../runtime/service';
import { memberOptionsOf } from '../member-options';
import { readSettings } from '../sources';

/** Values by the flag's name. */
export type Flags = Readonly<Record<string, string | boolean>>;

/** A member that listens. */
export interface Member extends RunningService {
  /** Resolves once a line of its log matches. */
  logged(pattern: RegExp): Promise<void>;
}

/** The flags of a new cluster below `directory`, whose peers have TLS. */
export async function planCluster(directory: string, count: number): Promise<readonly Flags[]> {
  const planned = await planMembers(2 * count);
  const members = planned.slice(0, count);
  return members.map(({ name, address }, index) => ({
    name,
    'data-dir': mkdtempSync(join(directory, name)),
    'initial-cluster': members.map((each) => `${each.name}=https://${each.address}`).join(),
    'listen-peer-urls': `https://${address}`,
    'initial-advertise-peer-urls': `https://${address}`,
    'listen-client-urls': `https://${planned[count + index]?.address}`,
    'advertise-client-urls': `https://${planned[count + index]?.address}`,
    'auto-tls': true,
    'peer-auto-tls': true,
  }));
}

/** Closes the member at the test's teardown. */
export async function startFromFlags(
  t: Test,
  flags: Flags,
  env: NodeJS.ProcessEnv = {},
): Promise<Member> {
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const lines: string[] = [];
  let onLine = (): void => undefined;
  const log = (message: string, fields: LogFields = {}): void => {
    lines.push([message, ...Object.values(fields)].join(' '));
    onLine();
  };
  const logger = { ...nullLogger, info: log, warn: log, error: log, with: () => logger };
  const context = { clock: new RealClock(), random: systemRandom().random, logger };
  const member = await startEtcdMember(memberOptionsOf(readSettings(args, env)).options, context);
  t.teardown(() => member.close());
  const logged = (pattern: RegExp): Promise<void> =>
    new Promise((resolve, reject) => {
      const fail = (): void => reject(new Error(`No ${pattern} in:\n${lines.join('\n')}`));
      const cancel = context.clock.after(60_000, fail);
      onLine = () => {
        if (!lines.some((line) => pattern.test(line))) return;
        cancel();
        resolve();
      };
      onLine();
    });
  return { ...member, logged };
}
