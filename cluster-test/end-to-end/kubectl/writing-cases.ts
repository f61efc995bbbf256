/** Test cases for kubectl commands that write. */
import { pemRequest, STAFF_REQUEST } from '../../../apiserver/test-support/certificate-requests';
import type { KubectlCase, KubectlGroup } from './kubectl-case';

const configMap = (name: string, data: Readonly<Record<string, string>>, more = {}): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data, ...more });

const list = (...items: readonly string[]): string =>
  `{"apiVersion": "v1", "kind": "List", "items": [${items.join()}]}`;

const signingRequest = (name: string): string =>
  JSON.stringify({
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { name },
    spec: {
      request: pemRequest(STAFF_REQUEST),
      signerName: 'example.com/signer',
      usages: ['client auth'],
    },
  });

const busyWith = (cpu: string): string =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'busy' },
    spec: { containers: [{ name: 'c', image: 'i', resources: { requests: { cpu } } }] },
  });

/** Each prints `<kind>/<name> created`. */
const generators: readonly string[] = [
  'configmap a --from-literal=k=v',
  'secret generic a --from-literal=user=admin',
  'secret docker-registry b --docker-server=x --docker-username=u --docker-password=p',
  'serviceaccount a',
  'deployment a --image=nginx --replicas=2 --port=80',
  'job a --image=busybox',
  'cronjob a --image=busybox --schedule=@daily',
  'service clusterip a --tcp=80:8080',
  'service nodeport b --tcp=80',
  'service externalname c --external-name=example.com',
  'ingress a --rule=example.com/=a:80',
  'poddisruptionbudget a --selector=app=a --min-available=50%',
  'quota a --hard=cpu=1500m',
  'role a --verb=get --resource=pods',
  'rolebinding a --role=a --user=u',
  'namespace NS-a',
  'priorityclass NS-a --value=1000',
  'clusterrole NS-a --verb=get --non-resource-url=/healthz',
  'clusterrolebinding NS-a --clusterrole=NS-a --user=u',
];

const created = (generator: string): KubectlCase => ({
  command: `create ${generator}`,
  prints: /^\S+\/\S+ created\n$/,
});

/** The groups of commands that write. */
export const writing: readonly KubectlGroup[] = [
  {
    name: 'create',
    cases: [
      ...generators.map(created),
      {
        command: "get pdb a -o 'jsonpath={.spec.minAvailable} {.spec.selector.matchLabels.app}'",
        prints: /^50% a$/,
      },
    ],
  },
  {
    name: 'create from files, run, expose',
    cases: [
      { command: 'create -f -', input: configMap('f', {}), prints: /^configmap\/f created\n$/ },
      {
        command: 'create -f -',
        input: configMap('f', {}),
        refused:
          'Error from server (AlreadyExists): error when creating "STDIN": configmaps "f" al',
      },
      {
        command: 'create -f - --validate=strict',
        input: configMap('g', {}, { daat: {} }),
        refused: 'unknown field "daat"',
      },
      { command: 'create configmap h --dry-run=server', prints: /\(server dry run\)\n$/ },
      { command: 'run r --image=nginx', prints: /^pod\/r created\n$/ },
      { command: 'expose pod r --port=80', prints: /^service\/r exposed\n$/ },
      { command: 'expose deployment web --port=80', prints: /^service\/web exposed\n$/ },
      { command: 'autoscale deployment web --max=3', prints: /\/web autoscaled\n$/ },
    ],
  },
  {
    name: 'apply, diff, replace, edit',
    cases: [
      { command: 'apply -f -', input: configMap('a', { k: '1' }), prints: /a created\n$/ },
      { command: 'apply -f -', input: configMap('a', { k: '2' }), prints: /a configured\n$/ },
      { command: 'apply -f -', input: configMap('a', { k: '2' }), prints: /a unchanged\n$/ },
      {
        command: 'apply -f -',
        input: list(configMap('b', {}), configMap('d', {})),
        prints: /^configmap\/b created\nconfigmap\/d created\n$/,
      },
      {
        command: 'apply -f - --dry-run=server',
        input: configMap('a', { k: '3' }),
        prints: /^configmap\/a configured \(server dry run\)\n$/,
      },
      {
        command: 'apply -f - --server-side',
        input: configMap('a', { k: '2' }),
        prints: /^configmap\/a serverside-applied\n$/,
      },
      { command: 'apply view-last-applied configmap/b', prints: /^apiVersion: v1\n/ },
      {
        command: 'diff -f -',
        input: configMap('b', { k: 'v' }),
        prints: /^\+ {2}k: v$/m,
        exitCode: 1,
      },
      { command: 'replace -f -', input: configMap('b', { k: 'v' }), prints: /b replaced\n$/ },
      { command: 'replace --force -f -', input: configMap('b', {}), prints: /b replaced\n$/ },
      {
        command: 'apply --prune -l own=1 --prune-allowlist=core/v1/ConfigMap -f -',
        input: configMap('e', {}, { metadata: { name: 'e', labels: { own: '1' } } }),
        prints: /^configmap\/e created\n$/,
      },
      {
        command: 'auth reconcile -f -',
        input: JSON.stringify({
          apiVersion: 'rbac.authorization.k8s.io/v1',
          kind: 'Role',
          rules: [],
          metadata: { name: 'r', namespace: 'NS' },
        }),
        prints: /^role\.rbac\.authorization\.k8s\.io\/r reconciled\n/,
        warns: /^\treconciliation required create\n/,
      },
      { command: 'edit configmap c', prints: /^configmap\/c edited\n$/ },
    ],
  },
  {
    name: 'changes',
    cases: [
      { command: `patch configmap c -p '{"data":{"a":"1"}}'`, prints: /c patched\n$/ },
      { command: `patch configmap c --type=merge -p '{"data":{"a":"2"}}'`, prints: /c patched\n$/ },
      {
        command: `patch configmap c --type=json -p '[{"op":"remove","path":"/data/a"}]'`,
        prints: /c patched\n$/,
      },
      {
        command: `patch deployment web --subresource=status -p '{"status":{"replicas":1}}'`,
        prints: /web patched\n$/,
      },
      { command: 'label pod p tier=front', prints: /^pod\/p labeled\n$/ },
      {
        command: 'label pod p tier=back',
        refused: "'tier' already has a value (front), and --overwrite is false",
      },
      { command: 'annotate pod p note=1', prints: /^pod\/p annotated?\n$/ },
      { command: 'scale deployment web --replicas=3', prints: /^deployment\.apps\/web scaled\n$/ },
      {
        command: 'scale deployment web --current-replicas=3 --replicas=4',
        prints: /^deployment\.apps\/web scaled\n$/,
      },
      { command: 'set image deployment/web nginx=nginx:2', prints: /web image updated\n$/ },
      { command: 'set env deployment/web A=b', prints: /web env updated\n$/ },
      {
        command: 'set resources deployment/web --limits=cpu=1',
        prints: /web resource requirements updated\n$/,
      },
      { command: 'set serviceaccount deployment web a', prints: /serviceaccount updated\n$/ },
      {
        command: 'debug p --image=busybox --attach=false -c d',
        warns: /^(--profile=legacy is deprecated .*\n)?$/,
      },
      { command: 'set selector service s app=x', prints: /^service\/s selector updated\n$/ },
      { command: 'create -f -', input: busyWith('1'), prints: /busy created\n$/ },
      {
        command: `patch pod busy --subresource=resize -p '${busyWith('2')}'`,
        prints: /^pod\/busy patched\n$/,
        since: 32,
      },
    ],
  },
  {
    name: 'certificates',
    cases: [
      { command: 'create -f -', input: signingRequest('NS'), prints: /NS created\n$/ },
      { command: 'certificate approve NS', prints: /\/NS approved\n$/ },
      {
        command: 'certificate deny NS',
        refused: 'certificate signing request "NS" is already Approved',
      },
      { command: 'get csr NS --no-headers', prints: /Approved\n$/ },
      { command: 'create -f -', input: signingRequest('NS-b'), prints: /NS-b created\n$/ },
      { command: 'certificate deny NS-b', prints: /\/NS-b denied\n$/ },
    ],
  },
  {
    name: 'rollout',
    cases: [
      { command: 'rollout restart deployment/web', prints: /web restarted\n$/ },
      { command: 'rollout pause deployment/web', prints: /web paused\n$/ },
      { command: 'rollout resume deployment/web', prints: /web resumed\n$/ },
      { command: 'rollout history deployment/web', prints: /No rollout history found\.\n/ },
      {
        command: 'rollout undo deployment/web',
        refused: 'no rollout history found for deployment "web"',
        differs: 'no controller creates ReplicaSets',
      },
      {
        command: 'rollout status deployment/web --timeout=5s',
        prints: /^Waiting for deployment/,
        refused: 'timed out waiting for the condition',
        differs: 'no controller creates Pods',
      },
    ],
  },
  {
    name: 'delete and wait',
    cases: [
      { command: 'delete configmap c', prints: /^configmap "c" deleted/ },
      {
        command: 'delete deployment web --cascade=foreground',
        prints: /^deployment\.apps "web" deleted/,
      },
      { command: 'delete service s --cascade=orphan', prints: /^service "s" deleted/ },
      { command: 'wait pod p --for=jsonpath={.status.phase}=Running', prints: /condition met\n$/ },
      {
        command: 'wait pod p --for=condition=Ready --timeout=5s',
        refused: 'timed out waiting for the condition on pods/p',
      },
      { command: 'delete pods -l app=web --wait=false', prints: /^pod "p" deleted/ },
      { command: 'wait pod p --for=delete', prints: /^(pod\/p condition met\n)?$/ },
      { command: 'delete configmap c', refused: 'configmaps "c" not found' },
      { command: 'delete configmaps --all', prints: /kube-root-ca\.crt" deleted/ },
      {
        command: 'delete namespace NS',
        prints: /^namespace "NS" deleted/,
        warns: /^(Warning: deleting cluster-scoped resources, .*\n)?$/,
      },
    ],
  },
  {
    name: 'nodes',
    cases: [
      { command: 'cordon NS', prints: /^node\/NS cordoned\n$/ },
      { command: 'taint node NS a=b:NoSchedule', prints: /^node\/NS tainted\n$/ },
      { command: 'drain NS', prints: /^node\/NS already cordoned\n[^]*node\/NS drained\n$/ },
      { command: 'uncordon NS', prints: /^node\/NS uncordoned\n$/ },
    ],
  },
];
