/**
 * A member starts with each installer's settings, and takes a write. `KEELSON_TEST_ETCD=PATH` starts
 * that etcd 3.5 instead, to check the settings themselves.
 */
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { stringify } from 'yaml';
import { freePorts } from '../../../base/test-support/free-ports';
import { packageRoot } from '../../../base/node/package-info';
import { etcdCaller, newAuthority } from '../../../runtime/replica/test-support/real-members';
import { KV } from '../../../store/etcd/proto';
import { Workspace } from '../../launch/workspace';
import { INSTALLERS } from './installers';

const KEELSON = join(packageRoot(), 'dist/bin/keelson.js');
const control = process.env['KEELSON_TEST_ETCD'];
const jwt = generateKeyPairSync('rsa', {
  modulusLength: 2048,
  privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  publicKeyEncoding: { type: 'spki', format: 'pem' },
});

for (const [name, { flags = {}, variables = {}, file }] of Object.entries(INSTALLERS)) {
  t.test(name, async (t) => {
    const workspace = new Workspace('installer');
    t.teardown(() => workspace.close());
    const issue = await newAuthority(workspace.directory, 'ca');
    const files = await issue('one', { dnsNames: ['localhost'] });
    const [client, peer, metrics, http] = await freePorts(4);
    const values: Record<string, unknown> = { ...files, client, peer, metrics, http };
    const fill = (text: string) =>
      text.replace(/\$([A-Z]+)/g, (_, key: string) => String(values[key.toLowerCase()]));
    const config = fill(stringify(file ?? {}, { version: '1.1' }));
    const texts = { 'jwt.key': jwt.privateKey, 'jwt.pub': jwt.publicKey, config };
    for (const [path, text] of Object.entries(texts)) {
      writeFileSync(join(workspace.directory, path), text);
    }
    const args = Object.entries(flags).map(([flag, value]) => fill(`--${flag}=${value}`));
    if (file) args.push('--config-file=config');
    const env: NodeJS.ProcessEnv = {};
    for (const [flag, value] of Object.entries(variables)) {
      env[`ETCD_${flag.toUpperCase().replaceAll('-', '_')}`] = fill(String(value));
    }
    const program =
      control === undefined
        ? workspace.run(process.execPath, [KEELSON, 'etcd', ...args], { env })
        : workspace.run(control, args, { env });
    const hasTls = JSON.stringify([flags, variables, file]).includes('https:');
    const etcd = etcdCaller(t, `127.0.0.1:${client}`, hasTls ? files : undefined);
    await t.resolves(program.ready(() => etcd.ask(KV.put, { key: Buffer.from('a') })));
  });
}
