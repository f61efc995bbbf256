import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import * as x509 from '@peculiar/x509';
import t from 'tap';
import { NodeHttpsClient } from '../network/https-client';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const EXPIRED = { notAfter: new Date(1000) };
const CA = { extensions: [new x509.BasicConstraintsExtension(true)] };

/** All have the same subject and no key identifiers. */
async function issue(signer: { privateKey: webcrypto.CryptoKey } | undefined, fields = {}) {
  const { privateKey, publicKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign']);
  const template = {
    subject: 'CN=same',
    issuer: 'CN=same',
    notBefore: new Date(0),
    notAfter: new Date(Date.now() + 3_600_000),
    publicKey,
    signingKey: signer?.privateKey ?? privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'hook.svc' }])],
    ...fields,
  };
  const cert = (await x509.X509CertificateGenerator.create(template, webcrypto)).toString('pem');
  return {
    privateKey,
    cert,
    key: KeyObject.from(privateKey).export({ format: 'pem', type: 'pkcs8' }),
  };
}

t.test('a certificate with the subject of its CA is verified by its signature', async (t) => {
  let served = 0;
  const server = createServer((_, response) => {
    served++;
    response.writeHead(204, { connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new NodeHttpsClient();
  t.teardown(() => {
    client.close();
    server.close();
  });
  type Issued = Awaited<ReturnType<typeof issue>>;
  const call = (ca: Issued, { cert, key }: Issued, serverName = 'hook.svc') => {
    server.setSecureContext({ cert, key });
    const { port } = server.address() as AddressInfo;
    const { signal } = new AbortController();
    const target = { host: '127.0.0.1', port, serverName, trust: { caBundle: ca.cert } };
    return client.request({ ...target, method: 'GET', path: '/', headers: {}, signal });
  };
  const ca = await issue(undefined, CA);
  await call(ca, await issue(ca));
  await call(ca, await issue(ca));
  await call(ca, await issue(ca, { subject: 'CN=other' }));
  t.equal(served, 3, 'also after each renewal');

  await t.rejects(call(ca, await issue(undefined)), /unknown authority/);
  await t.rejects(call(ca, await issue(ca, EXPIRED)), /expired/);
  await t.rejects(call(ca, await issue(ca), 'other.svc'), /not other.svc/);
  for (const unfit of [await issue(undefined), await issue(undefined, { ...CA, ...EXPIRED })]) {
    await t.rejects(call(unfit, await issue(unfit)), /unknown authority/);
  }
  t.equal(served, 3);
});
