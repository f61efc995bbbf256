// The operator's HTTPS server: an admission webhook, a conversion webhook and a readiness probe.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

const RECIPIENT_FIELDS = { 'example.com/v1': 'who', 'example.com/v2': 'recipient' };
const WEBHOOKS = { '/admit': admit, '/convert': convert };

function admit({ object: { spec } }) {
  if (!spec?.recipient) return { allowed: false, status: { message: 'name a recipient' } };
  const patch = [{ op: 'add', path: '/spec/word', value: spec.word ?? 'Hello' }];
  return {
    allowed: true,
    patchType: 'JSONPatch',
    patch: Buffer.from(JSON.stringify(patch)).toString('base64'),
  };
}

function convert({ objects, desiredAPIVersion: apiVersion }) {
  const convertedObjects = objects.map((object) => {
    const { [RECIPIENT_FIELDS[object.apiVersion]]: recipient, ...spec } = object.spec ?? {};
    return { ...object, apiVersion, spec: { ...spec, [RECIPIENT_FIELDS[apiVersion]]: recipient } };
  });
  return { convertedObjects, result: { status: 'Success' } };
}

export function serveWebhooks({ port, certificates }) {
  const [cert, key] = ['tls.crt', 'tls.key'].map((name) => readFileSync(join(certificates, name)));
  createServer({ cert, key }, async (incoming, outgoing) => {
    const webhook = WEBHOOKS[incoming.url.split('?')[0]];
    if (webhook === undefined) return outgoing.end('ok');
    const { apiVersion, kind, request } = await json(incoming);
    const response = { uid: request.uid, ...webhook(request) };
    outgoing.setHeader('content-type', 'application/json');
    outgoing.end(JSON.stringify({ apiVersion, kind, response }));
  }).listen(Number(port));
}
