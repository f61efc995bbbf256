/** The removal of an encryption key that objects need which the server has never opened (K78). */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { nullLogger } from '../base/ports/logger';
import { ciphers } from '../base/node';
import { ManualClock } from '../base/test-support/manual-clock';
import type { Revision } from '../store';
import { Encryption, KeyRetirement, parseEncryptionConfig } from './storage';
import { startTestApi } from './test-support/test-api';

function rulesOf(name: string) {
  const keys = [{ name, secret: Buffer.alloc(32, name).toString('base64') }];
  return parseEncryptionConfig(
    JSON.stringify({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources: [{ resources: ['*.*'], providers: [{ aesgcm: { keys } }] }],
    }),
  );
}

t.test('a removed key waits for an object of a resource that is not served', async (t) => {
  const encryption = new Encryption(ciphers, rulesOf('old'));
  const { kv } = await startTestApi(t);
  const key = utf8('/registry/example.com/widgets/default/a');
  const transformer = encryption.transformerOf({ group: 'example.com', resource: 'widgets' });
  await kv.optimisticPut(key, transformer.toStore(key, utf8('{}')), 0 as Revision);
  const error = Promise.withResolvers<string>();
  const logger = { ...nullLogger, error: error.resolve };
  const clock = new ManualClock();
  const context = { kv, clock, logger, signal: new AbortController().signal };
  const replaced = new KeyRetirement(encryption, rulesOf('old'), context).replace(rulesOf('new'));
  clock.advance(5_000);
  t.match(await Promise.race([error.promise, replaced]), 'widgets/default/a needs an encryption');
});
