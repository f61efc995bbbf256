/** The verdicts that `keelson.test.ts` relies on are those of the real kube-apiserver. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startEtcd } from '../../../launch/etcd-process';
import { prepareKubeApiserver } from '../../../launch/kube-apiserver';
import { missingPrograms } from '../../../launch/programs';
import { configCases } from './cases';

t.setTimeout(600_000);

/** kube-apiserver reads this file after all others, so its absence ends a start early. */
const LAST_FILE = 'missing-admission-configuration';

const skip = missingPrograms('kube-apiserver', 'etcd');
t.test('kube-apiserver gives the recorded verdicts', { skip }, async (t) => {
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const server = await prepareKubeApiserver([{ name: 'admin', uid: '1', groups: [] }]);
  t.teardown(() => server.workspace.close());
  for (const { flag, otherFlags = [], title, text, verdict } of configCases()) {
    writeFileSync(join(server.workspace.directory, 'file'), text);
    const flags = [
      `--etcd-servers=${etcd.url}`,
      `--admission-control-config-file=${LAST_FILE}`,
      `--${flag}=file`,
      ...otherFlags,
    ];
    const log = await new Promise<string>((onExit) => {
      server.start(flags, { onExit }).catch(() => undefined);
    });
    const hasWarned = /^W.* (reader|tokenfile)\.go:/m.test(log);
    const found = !log.includes(LAST_FILE) ? 'fails' : hasWarned ? 'warns' : 'silent';
    t.equal(found, verdict, `--${flag}: ${title}`, { log });
  }
});
