/** A backend that trusts only what the cluster publishes must accept the proxy's certificate. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { createFrontProxyPki } from '../memory/credentials';
import { loadOnce } from '../pki/certificate-reloader';
import { pkiPaths } from '../pki/pki';
import { frontProxyDefaults, openFrontProxy } from './front-proxy';

t.test('the published CA and name match the certificate, in memory and on disk', async (t) => {
  const generated = await createFrontProxyPki(Date.now());
  const { certificate, key } = (await generated.clientCertificate())!;
  const dir = t.testdir({
    'front-proxy-ca.crt': generated.ca,
    'front-proxy-client.crt': certificate,
    'front-proxy-client.key': key,
  });
  const fromDisk = openFrontProxy(frontProxyDefaults({}, pkiPaths(dir)), undefined, loadOnce);
  for (const { clientCertificate, requestHeader } of [
    openFrontProxy({}, generated, loadOnce),
    fromDisk,
  ]) {
    const leaf = new X509Certificate((await clientCertificate())!.certificate);
    t.ok(leaf.verify(new X509Certificate(requestHeader!.clientCa).publicKey));
    t.same(requestHeader!.allowedNames, [leaf.subject.replace('CN=', '')]);
  }
  t.same(frontProxyDefaults({}, pkiPaths(join(dir, 'old'))), {}, 'a directory without the files');
  const flags = { proxyClientCertFile: 'own.crt' };
  t.same(frontProxyDefaults(flags, pkiPaths(dir)), {}, 'flags are not mixed with defaults');
  t.throws(() => openFrontProxy(flags, generated, loadOnce), /must be set together/);
});
