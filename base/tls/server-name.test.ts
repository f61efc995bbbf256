/** A server's name is verified whatever the digits of its cluster's ID. */
import { X509Certificate } from 'node:crypto';
import t from 'tap';
import { createAuthority, issueCertificate } from '../node';
import { checkAlternativeNames } from '../node/certificates/alternative-names';
import { checkServerName } from './server-name';

t.test('a name that ends in a number must be an alternative name', async (t) => {
  const validity = { nowMs: Date.now(), validDays: 1 };
  const authority = await createAuthority({ commonName: 'ca', ...validity });
  const { certificate } = await issueCertificate(authority, {
    commonName: 'peer.2',
    dnsNames: ['peer.1679389436030805', 'peer.a1', '*.wild.3'],
    organizations: [],
    ipAddresses: [],
    usages: ['server'],
    ...validity,
  });
  const shown = new X509Certificate(certificate).toLegacyObject();
  for (const check of [checkServerName, checkAlternativeNames]) {
    for (const name of ['peer.1679389436030805', 'peer.a1']) t.equal(check(name, shown), undefined);
    for (const name of ['peer.1679389436030806', 'peer.2', 'a.wild.3']) {
      t.type(check(name, shown), Error, name);
    }
  }
});

t.test('wildcards, IP addresses and capitals match, also without a subject', async (t) => {
  const validity = { nowMs: Date.now(), validDays: 1 };
  const authority = await createAuthority({ commonName: 'ca', ...validity });
  const { certificate } = await issueCertificate(authority, {
    commonName: 'unused',
    dnsNames: ['*.etcd.default.svc', 'Node-1.Example.com', 'etcd_1'],
    organizations: [],
    ipAddresses: ['10.0.0.1', 'fd00::1'],
    usages: ['server'],
    ...validity,
  });
  const shown = new X509Certificate(certificate).toLegacyObject();
  const names = ['etcd-0.etcd.default.svc', 'node-1.example.com.', 'etcd_1'];
  for (const host of [...names, '10.0.0.1', 'fd00::1', 'fd00:0:0:0:0:0:0:1']) {
    for (const each of [shown, { ...shown, subject: undefined as never }]) {
      t.equal(checkAlternativeNames(host, each), undefined, host);
    }
  }
});
