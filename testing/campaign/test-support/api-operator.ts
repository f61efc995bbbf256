/**
 * Copies the ConfigMap `source` to one that is named after this copy, from a watch. With the
 * argument `forgetful`, it ignores the changes that only a new list shows.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { call, get, inform } from '../../explore/test-support/kube-client';

const PATH = '/api/v1/namespaces/default/configmaps';
const name = process.env['KEELSON_CLIENT'] ?? '';
let wanted = '';

async function main(): Promise<never> {
  await inform(PATH, (before, after, isRelist) => {
    const isMissed = isRelist && before !== undefined && process.argv[2] === 'forgetful';
    if (after?.metadata.name === 'source' && !isMissed) wanted = after.data?.['value'] ?? '';
  });
  let stored: string | undefined;
  for (;;) {
    await sleep(100);
    if (stored === wanted) continue;
    const body = { metadata: { name }, data: { value: wanted } };
    if ((await get(`${PATH}/${name}`)) === undefined) await call('POST', PATH, body);
    else await call('PUT', `${PATH}/${name}`, body);
    stored = body.data.value;
  }
}

// A failed request ends the process, which the campaign starts again.
void main();
