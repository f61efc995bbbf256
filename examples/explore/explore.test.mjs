import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore } from 'keelson/testing';

// For your own operator: assert.equal(report.findings.length, 0, report.text).
test('a kill between two writes leaves the Site without its Service', async () => {
  const report = await explore({
    scenario: new URL('scenario.yaml', import.meta.url),
    command: ['node', 'operator.mjs'],
    cwd: new URL('.', import.meta.url),
    plans: ['kill'],
  });
  const results = report.findings.map(({ symptoms }) => symptoms[0].message);
  assert.deepEqual(results, ['Service default/blog is missing'], report.text);
});
