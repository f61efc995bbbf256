/**
 * Takes three members from plaintext to mutual TLS, new URLs and a new CA, by the steps of
 * admin/DETAILS.md and docs/store/certificates.md. A real kube-apiserver writes throughout, and no
 * request may fail.
 */
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import t from 'tap';
import { newAuthority, type Files } from '../../../runtime/replica/test-support/real-members';
import { waitFor } from '../../fault-injection/harness/processes';
import { missingPrograms, startKubeApiserver } from '../../launch/programs';
import { KubernetesWriter } from './kubernetes-writer';
import { clientFlags, etcdctl, KEELSON, output, startPlaintext } from './rolling-members';

t.setTimeout(600_000);

/** Resolves once the server has responded, which shows that it has admitted the certificate. */
async function openSession(url: string, ca: string, { cert, key }: Files) {
  const session = connect(url, {
    ca: readFileSync(ca),
    cert: readFileSync(cert),
    key: readFileSync(key),
  }).on('error', () => undefined);
  const closed = new Promise<false>((resolve) => session.once('close', () => resolve(false)));
  const isAdmitted = await Promise.race([
    once(session, 'remoteSettings').then(Boolean, () => false),
    closed,
  ]);
  return { session, isAdmitted, closed };
}

t.test(
  'plaintext to mutual TLS, new URLs and a new CA, without a failed request',
  { skip: missingPrograms('kube-apiserver', 'etcdctl') },
  async (t) => {
    const { members, directory } = await startPlaintext(t);
    const oldCa = await newAuthority(directory, 'old');
    const newCa = await newAuthority(directory, 'new');
    const oldClient = await oldCa('client');
    const newClient = await newCa('client');
    const trusted = join(directory, 'trusted.crt');
    const both = join(directory, 'both.crt');
    copyFileSync(oldClient.ca, trusted);
    writeFileSync(both, [oldClient, newClient].map(({ ca }) => readFileSync(ca)).join(''));
    const plain = members.map(({ client }) => `http://${client[0]}`);
    const secure = members.map(({ client }) => `https://${client[1]}`);
    const accessOf = ({ cert, key }: Files, ca = both) => [
      `--cacert=${ca}`,
      `--cert=${cert}`,
      `--key=${key}`,
    ];

    const first = await startKubeApiserver(t, [`--etcd-servers=${plain.join()}`]);
    const writers = [new KubernetesWriter(first, 'plain')];
    t.teardown(() => Promise.all(writers.map((writer) => writer.stop())));
    const check = async (step: string) => {
      await writers.at(-1)!.check();
      t.strictSame(
        writers.flatMap(({ failures }) => failures),
        [],
        step,
      );
    };

    // Every member gets its certificates, and a second client URL.
    const own = await Promise.all(members.map(({ name }) => oldCa(name)));
    for (const [index, member] of members.entries()) {
      const { cert, key } = own[index]!;
      const files = {
        'cert-file': cert,
        'key-file': key,
        'trusted-ca-file': trusted,
        'client-cert-auth': 'true',
      };
      const forPeers = Object.entries(files).map(
        ([name, value]) => [`peer-${name}`, value] as const,
      );
      await member.restart({
        ...files,
        ...Object.fromEntries(forPeers),
        ...clientFlags(plain[index]!, secure[index]!),
      });
      await check(`${member.name} serves clients with TLS too`);
    }

    // kube-apiserver reads its etcd flags and CA file only at its start.
    const kube = await oldCa('kube-apiserver');
    const second = await startKubeApiserver(t, [
      `--etcd-servers=${secure.join()}`,
      `--etcd-cafile=${both}`,
      `--etcd-certfile=${kube.cert}`,
      `--etcd-keyfile=${kube.key}`,
    ]);
    writers.push(new KubernetesWriter(second, 'secure'));
    await writers[0]!.stop();
    await first.stop();

    const admin = etcdctl(`--endpoints=${secure.join()}`, ...accessOf(oldClient));
    for (const [index, member] of members.entries()) {
      const url = `https://${member.peer[0]}`;
      await admin.update(member, url);
      await check(`${member.name} has an https peer URL, and has not restarted`);
      await member.restart({ 'listen-peer-urls': url, ...clientFlags(secure[index]!) });
      await check(`${member.name} has no plaintext port`);
    }

    // The new CA is added, and then signs all certificates. No member restarts for that.
    copyFileSync(both, trusted);
    const untilAll = (what: string, ca: string, client: Files, expected: boolean) =>
      waitFor(what, async () => {
        for (const url of secure) {
          const { session, isAdmitted } = await openSession(url, ca, client);
          session.destroy();
          if (isAdmitted !== expected) throw new Error(`Not at ${url}`);
        }
      });
    await untilAll('the new CA is trusted', both, newClient, true);
    for (const files of [...own, kube]) {
      const renewed = await newCa('renewed');
      for (const name of ['cert', 'key'] as const) copyFileSync(renewed[name], files[name]);
    }
    await untilAll('the new certificates are served', newClient.ca, newClient, true);
    await check('all certificates are from the new CA');

    // The restarts also make kube-apiserver connect with its new certificate.
    const moved: Record<string, string[]> = {};
    for (const member of members) {
      const urls = member.peer.slice(1).map((address) => `https://${address}`);
      moved[member.name] = [...urls].sort();
      await admin.update(member, ...urls);
      await member.restart({ 'listen-peer-urls': urls.join() });
      await check(`${member.name} has two new peer URLs`);
    }

    const leftovers = await Promise.all(secure.map((url) => openSession(url, both, oldClient)));
    t.ok(leftovers.every(({ isAdmitted }) => isAdmitted));
    copyFileSync(newClient.ca, trusted);
    await Promise.all(leftovers.map(({ closed }) => closed));
    await untilAll('the old CA is rejected', both, oldClient, false);
    await check('the old CA is removed, and its connections are closed');

    await writers[1]!.stop();
    const current = etcdctl(`--endpoints=${secure.join()}`, ...accessOf(newClient, newClient.ca));
    t.strictSame(await current.list(), moved);
    const keys = await current.run(
      'get',
      '/registry/configmaps/default/',
      '--prefix',
      '--keys-only',
    );
    const written = writers.flatMap(({ acknowledged }) =>
      acknowledged.map((id) => id.split('@')[0]),
    );
    t.strictSame(
      keys.match(/(plain|secure)-\d+/g)?.sort(),
      written.sort(),
      `all ${written.length} writes are stored`,
    );
    t.strictSame(
      writers.flatMap(({ failures }) => failures),
      [],
    );

    const byUrls = [
      `--endpoints=${secure.join()}`,
      `--ca=${newClient.ca}`,
      ...accessOf(newClient).slice(1),
    ];
    for (const flags of [[`--data-dir=${members[0]!.dataDir}`], byUrls]) {
      const status = await output(process.execPath, [KEELSON, 'status', ...flags]);
      t.strictSame(status.match(/leader|follower/g)?.sort(), ['follower', 'follower', 'leader']);
      t.match(status, /Format of m\d, m\d, m\d: 5; opens/);
    }
  },
);
