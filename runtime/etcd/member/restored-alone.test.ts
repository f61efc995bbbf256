/** Members that were each restored without `--initial-cluster` do not become separate clusters. */
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { RAFT_PROFILES } from '../../../raft';
import { restoreCluster, restoreMember } from '../../../backup/restore/restore';
import { planMembers } from '../../replica/test-support/real-members';
import { startEtcdMember } from './start-member';

t.setTimeout(120_000);

/** Starts the first of the members at `urls`, and stops it once it serves. */
async function serve(dataDir: string, urls: readonly string[]): Promise<void> {
  const { promise: serving, resolve }: PromiseWithResolvers<void> = Promise.withResolvers();
  const info = (line: string) => (line === 'serving clients' ? resolve() : undefined);
  const bootstrap = {
    name: 'm0',
    dataDir,
    initialCluster: urls.map((url, i) => `m${i}=${url}`).join(),
    initialAdvertisePeerUrls: urls[0]!,
    isExisting: false,
    discovery: [],
  };
  const ports = {
    peer: { listenUrls: [urls[0]!] },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  const member = await startEtcdMember(
    { bootstrap, ports, tuning: { raft: RAFT_PROFILES.up } },
    { clock: new RealClock(), random: systemRandom().random, logger: { ...nullLogger, info } },
  );
  await serving;
  await member.close();
}

t.test('a member that was restored alone does not start as one of several', async (t) => {
  const root = t.testdir();
  const at = (name: string) => join(root, name);
  const urls = (await planMembers(2)).map(({ address }) => `http://${address}`);
  const alone = urls.slice(0, 1);
  await serve(at('source'), alone);
  const flags = { name: 'm0', initialAdvertisePeerUrls: urls[0] };
  await restoreMember(at('source'), { ...flags, dataDir: at('member') });
  await restoreCluster(at('source'), { dataDir: at('replicas'), replicas: 1 });
  for (const dataDir of [at('member'), at('replicas')]) {
    await t.rejects(serve(dataDir, urls), /restored as the only member.*list only this member/);
    await t.resolves(serve(dataDir, alone));
    await t.resolves(serve(dataDir, urls), 'once it has run, its data overrides the list');
  }
});
