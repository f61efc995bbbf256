/** What the commands say to the administrator's directory from before a restore, and after it. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { addMember } from '../../../admin/members';
import { askForSuccessor } from '../../../admin/successor';
import { restoreCluster } from '../../../backup/restore/restore';
import { startReplica } from '../../../runtime/replica/start-replica';
import { openStore } from '../../../runtime/store-entry';
import { bundleDirectory } from '../../../setup/machines/admin-directory';
import { initCluster } from '../../../setup/machines/init';
import { joinInstructions } from '../member/join-instructions';
import { removalNotice } from '../member/removal-notice';
import { runStatus } from '../status/status';
import { runCertsRenew } from './certs';
import { runAddName, runRemoveName } from './names';
import { runCertsCheck, runCertsRotate } from './rotate';

const root = t.testdir();

t.test('the old directory is rejected once the restored cluster runs', async (t) => {
  const old = { dataDir: join(root, 'prod') };
  const current = { dataDir: join(root, 'prod-2') };
  const members = [{ name: 'a', address: await reserveAddress() }];
  await initCluster({ ...old, members, apiPort: 7443, tlsSan: ['api'] });
  const source = join(root, 'source');
  await (await openStore({ directory: source })).close();
  await restoreCluster(source, { ...current, members, keepClients: old.dataDir, bumpRevision: 1 });
  await t.resolves(askForSuccessor(old.dataDir), 'all machines are down');

  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const dataDir = bundleDirectory(current.dataDir, 'a');
  const running = await startReplica({ dataDir, name: 'a', profile: 'up' }, context);
  t.teardown(() => running.close());
  const issued = (): string =>
    readFileSync(join(old.dataDir, 'bundles/a/pki/member-a.crt'), 'utf8');
  const before = issued();
  for (const command of [
    () => runStatus({ ...old, output: 'json' }),
    () => runCertsCheck(old),
    () => runCertsRenew(old),
    () => runCertsRotate('trust', old),
    () => runAddName('other.example', old),
    () => runRemoveName('api', old),
  ]) {
    await t.rejects(command(), /has replaced that of .*prod\. Set --data-dir/, String(command));
  }
  t.equal(issued(), before);

  const added = await addMember('b', { ...current, address: await reserveAddress() });
  t.match([...joinInstructions('b', added, current)].join('\n'), /bundles\/b\nAdd the flags/);
  t.match([...removalNotice('b', current)].join(), /API servers reject .* published keys accept/);
  await t.resolves(runAddName('other.example', current));
  rmSync(join(current.dataDir, 'pki/store-client.key'));
  await t.resolves(runCertsRenew(current), 'a renewal needs no working client certificate');
});
