/** keelson rejects the files that kube-apiserver rejects, and names the mistakes in all others. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ManualClock } from '../../../../base/test-support/manual-clock';
import { nullLogger } from '../../../../base/ports/logger';
import { openAuditLog } from '../../../../runtime/apiserver/audit-log';
import { checkApiFiles } from '../../../../runtime/apiserver/check-options';
import { followWebhookTarget } from '../../../../setup/kubeconfig/webhook-kubeconfig';
import { prepareCluster } from '../../../../supervisor/start-cluster';
import { configCases } from './cases';

const OPTIONS: Record<string, string> = {
  'audit-policy-file': 'auditPolicyFile',
  'authentication-config': 'authenticationConfig',
  'encryption-provider-config': 'encryptionProviderConfig',
  'authentication-token-webhook-config-file': 'authenticationTokenWebhookConfigFile',
  'authorization-webhook-config-file': 'authorizationWebhookConfigFile',
  'token-auth-file': 'tokenFile',
};

const DEFAULTS = { auditLogMaxsize: 100, auditLogMaxbackup: 0 };
const directory = t.testdir();
const CASES = configCases();

function fileOf(text: string): string {
  const file = join(directory, 'file');
  writeFileSync(file, text);
  return file;
}

function sample(flag: string, title: string): string {
  const found = CASES.find((each) => each.flag === flag && each.title.endsWith(title));
  return fileOf(found?.text ?? '');
}

t.test('each kind of file is as strict as in kube-apiserver, or stricter', (t) => {
  for (const { flag, title, text, verdict, named } of CASES) {
    const name = `${flag}: ${title}`;
    const mode = flag.startsWith('authorization') && { authorizationMode: 'Webhook' as const };
    const options = { ...DEFAULTS, ...mode, [OPTIONS[flag] ?? '']: fileOf(text) };
    const warnings: string[] = [];
    const check = (): void => checkApiFiles(options, (message) => warnings.push(message));
    // kube-apiserver logs the token's first user in as the second.
    if (verdict === 'fails' || title === 'repeated token') {
      t.throws(check, { message: /^Cannot load the / }, name);
      continue;
    }
    t.doesNotThrow(check, name);
    if (named === undefined) t.same(warnings, [], name);
    else t.match(warnings[0], named, name);
  }
  t.end();
});

t.test('a file with mistakes has the effect that it has in kube-apiserver', (t) => {
  const context = { clock: new ManualClock(), logger: nullLogger, signal: undefined };
  const hook = (title: string) =>
    followWebhookTarget({ file: sample('authorization-webhook-config-file', title) }, context)()
      .headers;
  t.same(hook('no mistake'), { authorization: 'Bearer secret' });
  t.same(hook('wrong case Users'), {}, 'no credentials without the user');
  const rules = 'rules: [{level: Request, only: [list]}]';
  const auditPolicyFile = fileOf(`apiVersion: audit.k8s.io/v1\nkind: Policy\n${rules}`);
  const decision = openAuditLog(
    { ...DEFAULTS, auditPolicyFile, auditLogPath: '-' },
    context,
  )?.policy.decide({
    user: { name: 'alice', uid: '', groups: [], extra: {} },
    verb: 'get',
    target: { kind: 'nonResource', path: '/' },
  });
  t.equal(decision?.level, 'Request', 'an unknown field does not count');
  t.end();
});

t.test('servers log the warnings, and a supervisor shows them', async (t) => {
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line);
  const context = { clock: new ManualClock(), logger: { ...nullLogger, warn: log } };
  const hook = sample('authorization-webhook-config-file', 'unknown owner');
  followWebhookTarget({ file: hook }, { ...context, signal: undefined });
  const audit = {
    ...DEFAULTS,
    auditPolicyFile: sample('audit-policy-file', 'rules[0].owner'),
    auditLogPath: '-',
  };
  openAuditLog(audit, context);
  // A file in place of the data directory ends the start after the check.
  await t.rejects(prepareCluster({ ...audit, dataDir: audit.auditPolicyFile } as never, { log }));
  const file = join(directory, 'file');
  t.same(lines, [
    `in the webhook kubeconfig ${file}: unknown field "owner"`,
    `in the audit policy ${file}: unknown field "rules[0].owner"`,
    `warning: in the audit policy ${file}: unknown field "rules[0].owner"`,
  ]);
});
