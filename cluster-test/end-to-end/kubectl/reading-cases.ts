/** Test cases for kubectl's read-only commands. */
import type { KubectlGroup } from './kubectl-case';

const podTable = /^NAME +READY +STATUS +RESTARTS +AGE\np +0\/1 +Running +0 +\S+\n$/;

const noHost = 'pod p does not have a host assigned';
const differs = 'needs a running image';

/** The groups of read-only commands. */
export const reading: readonly KubectlGroup[] = [
  {
    name: 'get',
    cases: [
      { command: 'get pods', prints: podTable },
      { command: 'get pods -o wide', prints: /AGE +IP +NODE +NOMINATED NODE +READINESS GATES\n/ },
      { command: 'get pod p -o json', prints: /^\{\n {4}"apiVersion": "v1",\n {4}"kind": "Pod",/ },
      { command: 'get pod p -o yaml', prints: /^apiVersion: v1\nkind: Pod\nmetadata:\n/ },
      { command: 'get pod/p configmap/c -o name', prints: /^pod\/p\nconfigmap\/c\n$/ },
      { command: "get pods -o 'jsonpath={.items[*].metadata.name}'", prints: /^p$/ },
      {
        command: 'get pods -o custom-columns=NAME:.metadata.name,IMAGE:.spec.containers[*].image',
        prints: /^NAME +IMAGE\np +nginx\n$/,
      },
      {
        command: 'get pods -A --field-selector metadata.namespace=NS',
        prints: /^NAMESPACE +NAME +READY +STATUS +RESTARTS +AGE\nNS +p /,
      },
      { command: "get pods -l 'app in (web,db),!x'", prints: podTable },
      { command: 'get pods -l app=db', warns: /^No resources found in NS namespace\.\n$/ },
      { command: 'get pods --field-selector status.phase=Running', prints: podTable },
      { command: 'get configmaps --chunk-size=1 --no-headers', prints: /^c .*\nkube-root-ca\.crt/ },
      { command: 'get pods --show-labels -L app --sort-by=.metadata.name', prints: /app=web/ },
      {
        command: 'get pod p --show-managed-fields -o yaml',
        prints: /managedFields:\n {2}- apiVersion: v1\n/,
      },
      { command: 'get all', prints: /pod\/p [^]*service\/s [^]*deployment\.apps\/web / },
      { command: 'get --raw /api/v1/namespaces/NS/pods/p', prints: /^\{"kind":"Pod"/ },
      { command: 'get pods -w --request-timeout=5s', prints: podTable },
      {
        command: 'get componentstatuses',
        prints: /^NAME +STATUS [^]*\netcd-0 +Healthy +ok/,
        warns: /^Warning: v1 ComponentStatus is deprecated in v1\.19\+\n$/,
      },
      { command: 'get apiservices', prints: /\nv1\.apps +Local +True / },
      { command: 'get pod none', refused: 'Error from server (NotFound): pods "none" not found' },
      { command: 'get nothing', refused: 'the server doesn\'t have a resource type "nothing"' },
    ],
  },
  {
    name: 'describe and events',
    cases: [
      { command: 'describe pod p', prints: /^Name: +p\nNamespace: +NS\n[^]*Events: +<none>\n$/ },
      { command: 'describe deployment web', prints: /^Replicas: +2 desired/m },
      {
        command: 'describe service s',
        prints: /^Selector: +app=web$/m,
        // Older kubectl releases read Endpoints.
        warns: /^(Warning: v1 Endpoints is deprecated .*\n)?$/,
      },
      { command: 'describe namespace NS', prints: /^Status: +Active$/m },
      { command: 'events', warns: /^No events found in NS namespace\.\n$/ },
      { command: 'events --for pod/p', warns: /^No events found in NS namespace\.\n$/ },
    ],
  },
  {
    name: 'cluster info',
    cases: [
      { command: 'version', prints: /^Server Version: .*v1\.38\.0\+keelson/m, warns: /^/ },
      { command: 'cluster-info', prints: /control plane.* is running at .*https:/ },
      { command: 'cluster-info dump --namespaces NS', prints: /"kind": "PodList"/ },
      {
        command: 'api-resources --namespaced -o wide',
        prints: /^pods +po +v1 +true +Pod +create,/m,
      },
      { command: 'api-versions', prints: /^apps\/v1$/m },
      {
        command: 'explain deployment.spec --recursive',
        prints: /^ {2}template\t<PodTemplateSpec>/m,
      },
      { command: 'config get-contexts -o name', prints: /^keelson\n/ },
    ],
  },
  {
    name: 'auth',
    cases: [
      { command: 'auth can-i create pods', prints: /^yes\n$/ },
      { command: 'auth can-i create pods --as=alice', prints: /^no\n$/, exitCode: 1 },
      {
        command: 'auth can-i --list',
        prints: /^Resources +Non-Resource URLs +Resource Names +Verbs/,
      },
      { command: 'auth whoami', prints: /^Username +\S+$/m, since: 28 },
      { command: 'create token default', prints: /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/ },
      {
        command: 'get pods --as=alice --as-group=staff',
        refused:
          'Error from server (Forbidden): pods is forbidden: User "alice" cannot list resource ' +
          '"pods" in API group "" in the namespace "NS"',
      },
    ],
  },
  {
    name: 'containers',
    cases: [
      { command: 'logs p' },
      { command: 'exec p -- ls', refused: noHost, differs },
      { command: 'attach p', refused: noHost, differs },
      { command: 'port-forward p 0:80', refused: noHost, differs },
      { command: 'cp p:/etc/hosts /dev/null', refused: noHost, differs },
      {
        command: 'top pods',
        refused: 'Metrics API not available',
        differs: 'no metrics server runs',
      },
    ],
  },
];
