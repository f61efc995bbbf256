import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { startKeelson } from 'keelson/testing';
import { startOperator } from './operator.mjs';
import { startJobWithGeneratedName, startJobWithStableName } from './start-job.mjs';

const BACKUP = {
  apiVersion: 'example.com/v1',
  kind: 'Backup',
  metadata: { name: 'nightly' },
  spec: { database: 'orders' },
};

// The Job is stored, but the operator gets a 504.
const LOST_RESPONSE = {
  match: { verb: 'create', resource: 'jobs' },
  action: 'commit-then-timeout',
  times: 1,
};

const k = await startKeelson({ manifests: [new URL('crd.yaml', import.meta.url)] });
beforeEach(() => k.reset());
after(() => k.stop());

async function checkOneJobPerBackup(startJob) {
  const stopOperator = await startOperator(k.kubeconfig, startJob);
  try {
    const body = JSON.stringify(BACKUP);
    await k.fetch('/apis/example.com/v1/namespaces/default/backups', { method: 'POST', body });
    await k.waitFor({ resource: 'backups', name: 'nightly' }, (backup) => backup.status?.job);
  } finally {
    await stopOperator();
  }
  const jobs = await (await k.fetch('/apis/batch/v1/jobs')).json();
  assert.equal(jobs.items.length, 1);
}

test('without a fault, the bug stays hidden', async () => {
  await checkOneJobPerBackup(startJobWithGeneratedName);
});

test('with a lost response, the check fails: there are two Jobs', async () => {
  await k.faults.add(LOST_RESPONSE);
  await assert.rejects(checkOneJobPerBackup(startJobWithGeneratedName), { actual: 2, expected: 1 });
});

test('the fixed operator passes under the same fault', async () => {
  const fault = await k.faults.add(LOST_RESPONSE);
  await checkOneJobPerBackup(startJobWithStableName);
  assert.equal(await fault.fired(), 1);

  const creates = await k.requests(LOST_RESPONSE.match);
  const statuses = creates.map(({ status }) => status);
  assert.deepEqual(statuses, [504, 409]);
});
