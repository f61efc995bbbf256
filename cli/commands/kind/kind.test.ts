/** What the stand-in for kind reads: its command line, its configuration and the kubeconfig. */
import { existsSync, lstatSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import t from 'tap';
import { parse } from 'yaml';
import { RealClock } from '../../../base/node';
import { createMemoryPki } from '../../../setup/pki/memory-credentials';
import { restrictionRemedy } from '../../../testing/images/isolated/restrictions';
import { DEFAULT_CONFIG } from '../../../testing/kind/config-file';
import { renamedKubeconfig, UserKubeconfig } from '../../../testing/kind/kubeconfig';
import { planCluster, type Overrides } from '../../../testing/kind/plan';
import { nodesOf, systemObjects } from '../../../testing/kind/system-objects';
import { parseCommandLine } from './command-line';

const plan = (text: string, overrides: Overrides = {}) =>
  planCluster(`kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n${text}`, overrides);

t.test('flags stand anywhere, and are empty or false as in Go', (t) => {
  const read = (line: string) => parseCommandLine(line.split(' '));
  t.strictSame(read('-v=3 create -n a cluster --retain=false --image='), {
    command: 'create cluster',
    operands: [],
    flags: { verbosity: '3', name: 'a', retain: undefined, image: undefined },
  });
  const wrong = {
    'delete cluster a': 'unknown command "a"',
    'delete cluster --all': 'unknown flag: --all',
    'delete cluster --name': 'flag needs an argument',
    'create cluster --wait 5': 'invalid argument "5"',
    'build base-image': 'unknown command "build base-image"',
    'load docker-image': 'IMAGE...',
  };
  for (const [line, message] of Object.entries(wrong)) t.throws(() => read(line), { message });
  t.end();
});

t.test("Nodes have kind's names, labels and taints", (t) => {
  const role = 'node-role.kubernetes.io/control-plane';
  t.strictSame(plan('').nodes, [
    { name: 'kind-control-plane', labels: { [role]: '' }, taints: [], disk: { mounts: [] } },
  ]);
  const { nodes } = plan('name: a\nnodes: [&w {role: worker, labels: {v: 1.10}}, {}, {<<: *w}]', {
    name: 'b',
  });
  t.strictSame(
    nodes.map(({ name, labels, taints }) => [name, labels['v'], taints[0]?.key]),
    [
      ['b-worker', '1.10', undefined],
      ['b-control-plane', undefined, role],
      ['b-worker2', '1.10', undefined],
    ],
  );
  t.end();
});

t.test('patches apply by their kind and version, and the rest is named', (t) => {
  const config = `
featureGates: {NoSuchGate: yes}
networking: {podSubnet: 10.1.0.0/16, apiServerAddress: 0.0.0.0, apiServerPort: 7443}
nodes: [{}, {role: worker}]
kubeadmConfigPatches:
- "{kind: InitConfiguration, nodeRegistration: {taints: [], kubeletExtraArgs: {v: 3, node-labels: 'a=b,c=d'}}}"
- |
  kind: JoinConfiguration
  apiVersion: kubeadm.k8s.io/v1beta4
  nodeRegistration: {kubeletExtraArgs: [{name: register-with-taints, value: "gpu=1:NoSchedule"}]}
- |
  kind: ClusterConfiguration
  networking: {dnsDomain: a}
  apiServer: {extraArgs: {oidc-client-id: a, enable-admission-plugins: "NodeRestriction,AlwaysPullImages"}}`;
  const { nodes, server, warnings, apiFlags } = plan(config, {
    image: 'localhost:5000/node:v1.36.1@sha256:1',
  });
  t.strictSame(
    nodes.map(({ labels, taints }) => [labels['c'], taints]),
    [
      ['d', []],
      [undefined, [{ key: 'gpu', value: '1', effect: 'NoSchedule' }]],
    ],
  );
  t.has(server, {
    bindAddress: '127.0.0.1',
    port: 7443,
  });
  t.strictSame(apiFlags[0], ['oidc-client-id', 'a']);
  t.match(warnings.join('\n'), /^.*apiServerAddress.*\n.*NoSuchGate.*\n.*dnsDomain.*$/);
  const older = plan(config, { image: 'kindest/node:v1.35.0' });
  t.strictSame(older.nodes[1]?.taints, []);
  t.match(older.warnings.at(-1), 'JoinConfiguration for kubeadm.k8s.io/v1beta4');
  t.end();
});

t.test('each Node has a /24 of podSubnet, or a warning says why not', (t) => {
  const rangesOf = (networking: string) => {
    const planned = plan(`nodes: [{}, {role: worker}]\nnetworking: {${networking}}`);
    return [...nodesOf(planned).map(({ podCidr }) => podCidr), ...planned.warnings].join(' ');
  };
  t.equal(rangesOf(''), '10.244.0.0/24 10.244.1.0/24');
  t.equal(rangesOf('podSubnet: "fd00::/56,192.168.7.9/23"'), '192.168.6.0/24 192.168.7.0/24');
  t.match(rangesOf('podSubnet: 10.1.0.0/24'), /^198.18.0.0.* for each Node/);
  t.match(rangesOf('podSubnet: 10.0.0.0/8'), /^198.18.0.0.* overlaps 10.96.0.0/);
  t.match(rangesOf('podSubnet: 127.1.0.0/16'), /^198.18.0.0.* overlaps 127/);
  for (const wrong of ['10.1.0.0', '10.1.0.0/33', '10/8', 'fd00::/56'])
    t.match(rangesOf(`podSubnet: "${wrong}"`), /^198.18.0.0.* has no IPv4 range/);
  for (const empty of ['""', 'null']) t.equal(rangesOf(`podSubnet: ${empty}`), rangesOf(''));
  const planAt = (ip: string) => planCluster(DEFAULT_CONFIG, {}, ['::1', ip]);
  t.match(planAt('10.244.0.7').warnings, [/this machine's address 10.244.0.7, so Pods are in 198/]);
  t.strictSame(planAt('10.244.1.7').warnings, [], 'no Node has that part');
  t.end();
});

t.test('a dual-stack cluster has IPv4 first, and a warning', (t) => {
  const usual = plan('networking: {ipFamily: dual}');
  t.equal(usual.server.serviceClusterIpRange, '10.96.0.0/16,fd00:10:96::/112');
  t.match(usual.warnings.join(), /^networking.ipFamily is dual.*::1/);
  const { server } = plan('networking: {ipFamily: dual, serviceSubnet: "fd00::/112,10.1.0.0/16"}');
  t.equal(server.serviceClusterIpRange, '10.1.0.0/16,fd00::/112');
  t.end();
});

t.test("extraMounts name real paths, and one for a Node's own programs has a warning", (t) => {
  const folder = t.testdir({ real: {}, link: t.fixture('symlink', 'real') });
  const { nodes, warnings } = plan(`nodes:
- extraMounts:
  - {hostPath: ${relative('.', folder)}/link/new, containerPath: /data/, readOnly: true}
  - {hostPath: /no/config.json, containerPath: /var/lib/kubelet/config.json}
  - {containerPath: /empty}`);
  t.strictSame(nodes[0]?.disk?.mounts, [
    { hostPath: join(realpathSync(folder), 'real/new'), containerPath: '/data', readOnly: true },
    { hostPath: '/no/config.json', containerPath: '/var/lib/kubelet/config.json', readOnly: false },
  ]);
  t.match(warnings.join(), /^only hostPath volumes see \/var\/lib\/kubelet\/config.json[^,]*$/);
  t.end();
});

t.test("the system's objects follow the configuration", (t) => {
  const objectsOf = (text: string) => JSON.stringify(systemObjects(plan(text), ''));
  t.match(
    objectsOf('networking: {serviceSubnet: 10.0.0.0/24}'),
    /"10.0.0.10".*kindnet.*kube-proxy/,
  );
  t.notMatch(objectsOf('networking: {serviceSubnet: 10.0.0.0/29}'), 'clusterIP"');
  t.notMatch(objectsOf('networking: {disableDefaultCNI: true, kubeProxyMode: none}'), 'DaemonSet');
  t.end();
});

t.test('a system that forbids user namespaces is told the remedy', (t) => {
  const kernel = (value: string) => ({ apparmor_restrict_unprivileged_userns: `${value}\n` });
  const folder = t.testdir({ ubuntu: { kernel: kernel('1') }, lifted: { kernel: kernel('0') } });
  const remedy = 'sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0';
  t.match(restrictionRemedy(join(folder, 'ubuntu')), `\`${remedy}\``);
  t.equal(restrictionRemedy(join(folder, 'lifted')), '');
  t.end();
});

t.test('a cluster that cannot be is an error', (t) => {
  const wrong = {
    'nodes: [{role: worker}]': 'at least one control-plane',
    'nodes: [{role: master}]': 'nodes[0].role must be',
    'nodes: [{label: {a: b}}]': 'nodes[0].label is not a field',
    'nodes: [{labels: {a: b c}}]': 'a=b c',
    'nodes: [{image: "kindest/node:v1.21.1"}]': /version "1.21".*--kubernetes-version/,
    'networking: {ipFamily: ipv6}': 'only IPv4',
    'nodes: [{extraMounts: [{hostPath: /a, containerPath: /a, readOnly: 2}]}]': 'true or false',
    'networking: {apiServerPort: x}': 'must be a port',
    'name: ../a': 'Node "../a-control-plane"',
    'name: a\nname: b': 'line 4',
    'nodes:\n- kubeadmConfigPatches:\n  - |\n\n    a: 1\n    a: 2': /in the patch at line 8$/,
    'kubeadmConfigPatches:\n- "{a: 1, a: 2}"': /in the patch at line 4$/,
  };
  for (const [text, message] of Object.entries(wrong)) t.throws(() => plan(text), { message });
  t.end();
});

t.test(
  "the user's kubeconfig keeps everything else, also a real cluster of that name",
  async (t) => {
    const { ca } = await createMemoryPki([], 0);
    const cluster = { server: 'a', 'certificate-authority-data': btoa(ca.certificate) };
    const own = renamedKubeconfig(
      JSON.stringify({ clusters: [{ cluster }], users: [{}] }),
      'kind-a',
    );
    const theirs = {
      clusters: [{ name: 'kind-a', cluster: { server: 'real' } }],
      contexts: [{ name: 'true', context: { cluster: 'kind-a', user: 'kind-a' } }],
      users: [{ name: 'kind-a', user: { exec: { provideClusterInfo: true } } }],
    };
    const warnings: string[] = [];
    const warn = (text: string) => void warnings.push(text);
    const folder = t.testdir({
      real: `# a note\n\n${JSON.stringify(theirs)}`,
      link: t.fixture('symlink', 'real'),
      'link.lock': '',
    });
    const filesOf = (...names: string[]) =>
      new UserKubeconfig(
        undefined,
        { KUBECONFIG: names.map((name) => join(folder, name)).join(':') },
        new RealClock(),
      );
    const content = (name: string) => parse(readFileSync(join(folder, name), 'utf8')) as unknown;
    const files = filesOf('absent', 'link', 'new/last');
    const added = Promise.all([files.add(own, 'kind-a', warn), files.add(own, 'kind-a', warn)]);
    await filesOf('absent', 'new/last').add(own, 'kind-a', warn);
    t.equal(statSync(join(folder, 'new/last')).mode & 0o777, 0o600);
    t.strictSame(content('real'), theirs, 'it waits for the lock');
    rmSync(join(folder, 'link.lock'));
    await added;
    t.match(content('real'), {
      'current-context': 'kind-a',
      users: { length: 2 },
      clusters: [{ name: 'kind-a@displaced' }, { name: 'kind-a', cluster }],
      contexts: [{ context: { cluster: 'kind-a@displaced' } }],
    });
    t.equal(warnings.length, 1);
    await files.remove('kind-a');
    await files.remove('kind-a');
    t.strictSame(content('real'), theirs);
    t.match(readFileSync(join(folder, 'real'), 'utf8'), /^# a note$/m);
    t.notMatch(JSON.stringify(content('new/last')), 'kind-a');
    t.ok(lstatSync(join(folder, 'link')).isSymbolicLink());
    t.notOk(existsSync(join(folder, 'absent')));
  },
);
