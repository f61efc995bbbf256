/** Which mistakes in audit policies, encryption configurations and settings stop a start, and which do not. */
import t from 'tap';
import { parseAuditPolicy } from '../../apiserver/audit';
import { groupResourceName } from '../../apiserver/machinery/object';
import { checkSpelling, parseEncryptionConfig } from '../../apiserver/storage';
import { flagName } from '../../base/arguments/settings';
import { readFlag } from '../../setup/data-dir/settings-file';
import { BACKUP_SETTINGS, UP_SETTINGS } from '../../setup/settings/cluster-settings';
import { API_SETTINGS } from '../../setup/settings/settings';
import { readBuiltinResources } from './builtin-resources';

const BUILTINS = readBuiltinResources();
const ALL_BODIES = 'level: RequestResponse';
const KEY = `{aesgcm: {keys: [{name: k, secret: ${Buffer.alloc(32).toString('base64')}}]}}`;

/** Returns the warnings. */
function audit(...rules: readonly string[]): string[] {
  const warnings: string[] = [];
  const list = rules.map((rule) => `- {${rule}}\n`).join('');
  const text = `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n${list}`;
  parseAuditPolicy(text, (message) => warnings.push(message), BUILTINS);
  return warnings;
}

/** Returns the warnings. */
function encryption(
  ...rules: (readonly [names: readonly string[], provider?: string])[]
): string[] {
  const warnings: string[] = [];
  const list = rules.map(
    ([names, key = KEY]) => `- {resources: ${JSON.stringify(names)}, providers: [${key}]}\n`,
  );
  const text = `apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n${list.join('')}`;
  checkSpelling(parseEncryptionConfig(text), BUILTINS, (message) => warnings.push(message));
  return warnings;
}

const of = (group: string, names: string): string =>
  `resources: [{group: "${group}", resources: [${names}]}]`;
const metadata = (conditions: string): string => `level: Metadata, ${conditions}`;
const SECRETS = of('', 'secrets');

/** Resources that Kubernetes once had, or has only as alpha, by group. */
const OF_OTHER_VERSIONS = {
  'admissionregistration.k8s.io': 'initializerconfigurations externaladmissionhookconfigurations',
  batch: 'scheduledjobs',
  'coordination.k8s.io': 'leasecandidates',
  extensions: 'daemonsets deployments ingresses networkpolicies podsecuritypolicies replicasets',
  'internal.apiserver.k8s.io': 'storageversions',
  'networking.k8s.io': 'clustercidrs',
  policy: 'podsecuritypolicies',
  'resource.k8s.io': 'resourceclasses resourceclassparameters podschedulingcontexts',
  'scheduling.k8s.io': 'workloads podgroups',
  'settings.k8s.io': 'podpresets',
};

/** CRDs and aggregated resources whose name or group resembles a built-in one, some within an edit. */
const OF_OTHER_PROJECTS = {
  'app.k8s.io': 'applications',
  'apps.kruise.io': 'statefulsets daemonsets',
  'autoscaling.k8s.io': 'verticalpodautoscalers',
  'batch.volcano.sh': 'jobs',
  'cdn.azure.com': 'rules',
  'crd.projectcalico.org': 'networkpolicies',
  'eventbridge.services.k8s.aws': 'rules endpoints',
  'gateway.networking.k8s.io': 'gateways',
  'longhorn.io': 'nodes',
  'metrics.k8s.io': 'pods nodes',
  'networking.x-k8s.io': 'gateways',
  'rbac.istio.io': 'serviceroles',
  'scheduling.x-k8s.io': 'podgroups',
  'secretmanager.cnrm.cloud.google.com': 'secretmanagersecrets',
  'secretsmanager.services.k8s.aws': 'secrets',
  'serving.knative.dev': 'services',
  'snapshot.storage.k8s.io': 'volumesnapshots',
  'vpcresources.k8s.aws': 'cninodes',
};

function pairsOf(table: Record<string, string>): { group: string; resource: string }[] {
  return Object.entries(table).flatMap(([group, names]) =>
    names.split(' ').map((resource) => ({ group, resource })),
  );
}

t.test('every valid verb passes, alone and with the others', (t) => {
  const ofResources = 'get list watch create update patch delete deletecollection proxy connect';
  const ofRoles = 'impersonate bind escalate use approve sign attest';
  const methods = 'get head post put patch delete options connect trace';
  for (const [words, scopes] of [
    [`${ofResources} ${ofRoles}`, ['users: []', SECRETS, 'namespaces: [a]']],
    [methods, ['users: []', 'nonResourceURLs: ["*"]']],
  ] as const) {
    const lists = [...words.split(' '), words.replaceAll(' ', ', ')];
    const rules = scopes.flatMap((scope) =>
      lists.map((verbs) => metadata(`verbs: [${verbs}], ${scope}`)),
    );
    t.strictSame(audit(...rules, ALL_BODIES), []);
  }
  t.strictSame(audit(metadata(`verbs: [create, post], ${SECRETS}`), ALL_BODIES), []);
  t.end();
});

t.test('every valid field, group and resource of an audit rule passes', (t) => {
  const names = [...BUILTINS, ...pairsOf(OF_OTHER_VERSIONS), ...pairsOf(OF_OTHER_PROJECTS)];
  const scopes = [
    ...names.flatMap(({ group, resource }) => [
      of(group, `${resource}, ${resource}/status, "${resource}/*", "*/scale", "*"`),
      of('*', resource),
    ]),
    'users: [a], userGroups: [b], namespaces: [""], omitStages: [Panic], omitManagedFields: true',
    'resources: [{group: "", resources: [secrets], resourceNames: [secret]}, {group: apps}]',
    of('authentication.k8s.io', 'userextras/scopes, uids'),
    of('example.com', 'secret, secrets'),
  ];
  t.strictSame(audit(...scopes.map(metadata), ALL_BODIES), []);
  t.end();
});

t.test('every valid resource can be encrypted', (t) => {
  const isStored = ({ group }: { group: string }): boolean =>
    !['events.k8s.io', 'extensions'].includes(group);
  for (const each of [...BUILTINS, ...pairsOf(OF_OTHER_PROJECTS)].filter(isStored)) {
    const name = groupResourceName(each);
    t.strictSame([...encryption([[name]]), ...encryption([[`*.${each.group}`]])], [], name);
  }
  for (const name of pairsOf(OF_OTHER_VERSIONS).filter(isStored).map(groupResourceName)) {
    t.doesNotThrow(() => encryption([['secrets', name]]), name);
  }
  t.end();
});

t.test('no valid setting is taken for a misspelling of another', (t) => {
  const names = Object.keys({ ...API_SETTINGS, ...UP_SETTINGS, ...BACKUP_SETTINGS }).map(flagName);
  const flags = Object.fromEntries(names.map((name) => [name, name]));
  t.strictSame(
    names.map((name) => readFlag('data', flags, name, String)),
    names,
  );
  t.end();
});

t.test('an encryption configuration may be large, and share its providers by anchors', (t) => {
  const secret = Buffer.alloc(32).toString('base64');
  const keys = Array.from({ length: 365 }, (_, i) => `{name: "day ${i}", secret: ${secret}}`);
  const providers = `&keys {aescbc: {keys: [${keys.join(', ')}]}}, &plain {identity: { }}`;
  const customs = Array.from({ length: 500 }, (_, i) => `kind${i}s.example.com`);
  t.strictSame(encryption([['secrets'], providers], [customs, '*keys, {<<: *plain}']), []);
  t.end();
});

t.test('a misspelled resource only warns if nothing stays in plain text for it', (t) => {
  const warning = /^"secret" matches no resource.* Did you mean "secrets"\?$/;
  t.match(encryption([['secret', 'secrets']]), [warning]);
  t.match(encryption([['secret']], [['*.']]), [warning]);
  t.match(encryption([['secret'], '{identity: {}}']), [warning]);
  t.match(encryption([['widgets']], [['*.*']]), [/"widgets" matches no resource/]);
  t.match(encryption([['secrets', 'serviceaccounts/token']]), [/stores nothing/]);
  t.throws(() => encryption([['secrets/*']]), /one plural name/);
  t.match(encryption([['podsecuritypolicies.policy']]), [/Correct or remove it/]);
  t.throws(() => encryption([['secret']], [['*.*'], '{identity: {}}']), /"secrets"\? If objects/);
  t.throws(() => encryption([['*.app', 'deployments.apps']]), /Did you mean "\*.apps"/);
  for (const name of [
    'secrets.default',
    'secerts.v1',
    'secrets.apps',
    '*.core',
    'cm',
    'widgets.',
  ]) {
    t.throws(() => encryption([[name]], [['*.apps']]), /matches no resource/, name);
  }
  t.end();
});

t.test('a near miss in an audit rule is named in a warning', (t) => {
  for (const [conditions, named] of [
    [of('', 'secret'), '"secrets" in the group ""'],
    [of('*', 'deployment'), '"deployments"'],
    [of('networking.k8s.io', 'ingress'), '"ingresses"'],
    [of('', 'pods, deployments'), '"deployments" in the group "apps"'],
    [of('app', '"*"'), 'Did you mean "apps"'],
    [of('rbac', 'roles'), '"rbac.authorization.k8s.io"'],
    ['verbs: [POST]', 'Did you mean "post"'],
    ['verbs: [PATCH]', 'Did you mean "patch"'],
    ['verbs: [deleteCollection]', '"deletecollection"'],
    ['verbs: [put], namespaces: [a]', '"update"'],
    ['verbs: ["*"]', 'leave "verbs" out'],
    ['verb: [get]', '"rules[0].verb" resembles "verbs"'],
    ['nonResourceUrls: [/a]', 'resembles "nonResourceURLs"'],
    ['users:jane', 'resembles "users"'],
    ['groups: [dev]', 'resembles "userGroups"'],
    ['resources: [{apiGroups: [apps]}]', 'resembles "group"'],
    ['resourceNames: [a]', 'belongs in an item of "resources"'],
    ['apiGroups: [apps]', 'belongs in an item of "resources"'],
    ['resources: [{verbs: [get]}]', 'belongs beside "level"'],
    ['level: None', 'duplicate field "rules[0].level"'],
    ['comment: a', /^unknown field "rules\[0\].comment"$/],
    ['resources: [{version: v1}]', /^unknown field "rules\[0\].resources\[0\].version"$/],
  ] as const) {
    const [warning, ...others] = audit(metadata(conditions), 'level: Metadata');
    t.match(warning, named, conditions);
    t.strictSame(others, []);
  }
  t.end();
});

t.test('a misspelled field stops the start if it turns the rest of the log off', (t) => {
  const widened = 'level: None, verb: [get]';
  t.throws(() => audit(widened, 'level: Metadata'), /no later rule would log any/);
  t.match(audit(`${widened}, users: [probe]`, 'level: Metadata'), [/resembles "verbs"/]);
  t.match(audit(metadata(SECRETS), widened, 'level: None'), [/resembles "verbs"/]);
  t.end();
});

t.test('a dead rule stops the start if a later one would log credentials in its place', (t) => {
  const secrets = /matches no request.* rules\[1\] would log the values of Secrets/;
  for (const conditions of [
    ...['secret', 'Secrets', 'secrets.v1', '"pods, secrets"'].map((name) => of('', name)),
    ...['v1', 'core', 'apps'].map((group) => of(group, 'secrets')),
    of('*', 'Secret'),
    of('core', ''),
    `verbs: ["*"], ${of('core', 'secret')}`,
    `verbs: [POST], ${SECRETS}`,
    'verbs: [put], namespaces: [a]',
    ...['namespaces', 'users', 'userGroups'].map((field) => `${field}: ["*"], ${SECRETS}`),
    'resources: [{resources: [secrets], resourceNames: ["*"]}]',
  ]) {
    t.throws(() => audit(metadata(conditions), 'level: Request'), secrets, conditions);
  }
  const token = metadata(of('', 'serviceaccount/token'));
  t.throws(() => audit(token, ALL_BODIES), /tokens of service accounts/);
  t.throws(() => audit(metadata(of('', 'tokenreviews')), 'level: Request'), /TokenReviews/);
  t.throws(() => audit(`level: Request, ${of('', 'secret')}`, ALL_BODIES), secrets);
  const narrow = 'resources: [{resources: [secret], resourceNames: [a, b]}]';
  const rules = [
    metadata('users: [a]'),
    metadata('resources: [{resources: [secrets], resourceNames: [a]}]'),
    metadata(`${narrow}, users: [a, b], userGroups: [c], namespaces: [d, e]`),
    `${ALL_BODIES}, userGroups: [f], namespaces: [e], verbs: [get]`,
  ];
  t.throws(() => audit(...rules), /rules\[2\].resources\[0\].* rules\[3\] would log/);
  t.end();
});

t.test('a dead rule only warns if no request leaks through it', (t) => {
  const dead = metadata(of('', 'secret'));
  const cases = {
    'of another resource': [metadata(of('', 'pods, deployments')), ALL_BODIES],
    'beside the right name': [metadata(of('', 'secret, secrets')), ALL_BODIES],
    'after the right rule': [metadata(SECRETS), dead, ALL_BODIES],
    'before the right rule': [dead, metadata(SECRETS), ALL_BODIES],
    'before a rule for all who log in': [
      dead,
      metadata('userGroups: [system:authenticated]'),
      ALL_BODIES,
    ],
    'after the rule that logs': [ALL_BODIES, dead],
    'meant to log': [`${ALL_BODIES}, ${of('', 'secret')}`, ALL_BODIES],
    'other resources': [dead, `${ALL_BODIES}, ${of('', 'pods')}`],
    'other users': [`${dead}, users: [a]`, `${ALL_BODIES}, users: [b]`],
    'other namespaces': [`${dead}, namespaces: [a]`, `${ALL_BODIES}, namespaces: [b]`],
    'reads have no request body': [dead, 'level: Request, verbs: [get, list]'],
    'a token is in the response': [metadata(of('', 'serviceaccount/token')), 'level: Request'],
    'no event has a body': [dead, `${ALL_BODIES}, omitStages: [ResponseComplete]`],
    'only URLs': [dead, `${ALL_BODIES}, nonResourceURLs: ["*"]`],
  };
  for (const [title, rules] of Object.entries(cases)) {
    t.match(audit(...rules), [/matches no request/], title);
  }
  const many = Array.from({ length: 100 }, (_, i) => `team-${i}`).join(', ');
  const large = Array.from({ length: 20 }, () => `${dead}, users: [${many}]`);
  t.equal(audit(metadata(SECRETS), ...large, `${ALL_BODIES}, namespaces: [${many}]`).length, 20);
  t.end();
});

t.test('a lost field stops the start only if credentials would be logged', (t) => {
  const leak = /would log the values of Secrets/;
  for (const conditions of [
    'user: [a]',
    `${SECRETS}, namespace: [test]`,
    'resources: [{resource: [pods]}]',
    `${of('', 'pods')}, ${SECRETS}`,
  ]) {
    t.throws(() => audit(`${ALL_BODIES}, ${conditions}`), leak, conditions);
    t.equal(
      audit(
        metadata(of('*', 'secrets, serviceaccounts/token, tokenreviews')),
        `${ALL_BODIES}, ${conditions}`,
      ).length,
      1,
    );
  }
  t.throws(() => audit(metadata(`${SECRETS}, ${of('', 'pods')}`), ALL_BODIES), leak);
  for (const conditions of [
    'omitStage: [Panic]',
    'omitStages: [], omitStages: [Panic]',
    'resources: [{group: apps, resource: [deployments]}, {resources: [secrets]}]',
  ]) {
    t.equal(audit(`${ALL_BODIES}, ${conditions}`).length, 1, conditions);
  }
  t.equal(audit(ALL_BODIES, `${ALL_BODIES}, user: [a]`).length, 1, 'an earlier rule logs them');
  t.equal(audit(metadata('user: [a], verbs: [get]'), ALL_BODIES).length, 1);
  t.end();
});
