/** The Pod Security Standards and the labels that choose them (K74). */
import t from 'tap';
import type { JsonObject } from '../../machinery/object';
import { policyOf, standardName, violationsOf, violationsText, type Level } from '.';

const safe = {
  allowPrivilegeEscalation: false,
  runAsNonRoot: true,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

/** The violations of a pod with these fields and two containers, the second of which is safe. */
function judge(
  standard: string,
  container: JsonObject,
  { annotations = {}, ...spec }: JsonObject = {},
): string {
  const [level = '', version = 'latest'] = standard.split(':');
  const containers = [
    { name: 'a', ...container },
    { name: 'b', securityContext: safe },
  ];
  const pod = { annotations: annotations as Record<string, string>, spec: { containers, ...spec } };
  return violationsText(violationsOf({ level: level as Level, version }, pod, '1.36'));
}

const context = (securityContext: JsonObject): JsonObject => ({ securityContext });
const restricted = (change: JsonObject): JsonObject => context({ ...safe, ...change });
const volumes = (...sources: readonly string[]): JsonObject => ({
  volumes: sources.map((source, i) => ({ name: `v${String(i)}`, [source]: {} })),
});

t.test("K74: each standard rejects its violations with Kubernetes' messages", (t) => {
  const cases: readonly (readonly [string, JsonObject, JsonObject, string])[] = [
    ['privileged', context({ privileged: true }), { hostNetwork: true }, ''],
    ['baseline', {}, {}, ''],
    [
      'baseline',
      context({ privileged: true }),
      { hostNetwork: true, hostPID: true },
      'host namespaces (hostNetwork=true, hostPID=true), ' +
        'privileged (container "a" must not set securityContext.privileged=true)',
    ],
    [
      'baseline',
      context({ capabilities: { add: ['SYS_ADMIN', 'CHOWN', 'NET_ADMIN'] } }),
      {},
      'non-default capabilities (container "a" must not include "NET_ADMIN", "SYS_ADMIN" ' +
        'in securityContext.capabilities.add)',
    ],
    [
      'baseline',
      { ports: [{ hostPort: 80 }, { hostPort: 8080 }, { containerPort: 1 }] },
      volumes('hostPath', 'emptyDir'),
      'hostPath volumes (volume "v0"), hostPort (container "a" uses hostPorts 80, 8080)',
    ],
    [
      'baseline',
      { livenessProbe: { httpGet: { host: 'x' } } },
      {},
      'probe or lifecycle host (container "a" uses probe or lifecycle host "x")',
    ],
    ['baseline:v1.33', { livenessProbe: { httpGet: { host: 'x' } } }, {}, ''],
    [
      'baseline',
      context({ seLinuxOptions: { type: 'odd', user: 'u' } }),
      { securityContext: { seLinuxOptions: { role: 'r' } } },
      'seLinuxOptions (pod and container "a" set forbidden securityContext.seLinuxOptions: ' +
        'type "odd"; user may not be set; role may not be set)',
    ],
    ['baseline:v1.31', context({ seLinuxOptions: { type: 'container_engine_t' } }), {}, ''],
    [
      'baseline:v1.30',
      context({ seLinuxOptions: { type: 'container_engine_t' } }),
      {},
      'seLinuxOptions (container "a" set forbidden securityContext.seLinuxOptions: ' +
        'type "container_engine_t")',
    ],
    [
      'baseline',
      context({ appArmorProfile: { type: 'Unconfined' }, procMount: 'Unmasked' }),
      { annotations: { 'container.apparmor.security.beta.kubernetes.io/a': 'unconfined' } },
      'forbidden AppArmor profiles (container "a" and annotation must not set AppArmor profile ' +
        'type to "Unconfined", "container.apparmor.security.beta.kubernetes.io/a="unconfined""), ' +
        'procMount (container "a" must not set securityContext.procMount to "Unmasked")',
    ],
    ['baseline', context({ procMount: 'Unmasked' }), { hostUsers: false }, ''],
    [
      'baseline',
      context({ seccompProfile: { type: 'Unconfined' } }),
      { securityContext: { sysctls: [{ name: 'kernel.msgmax' }, { name: 'net.ipv4.tcp_rmem' }] } },
      'seccompProfile (container "a" must not set securityContext.seccompProfile.type to ' +
        '"Unconfined"), forbidden sysctls (kernel.msgmax)',
    ],
    [
      'baseline:v1.18',
      context({ seccompProfile: { type: 'Unconfined' } }),
      { annotations: { 'seccomp.security.alpha.kubernetes.io/pod': 'unconfined' } },
      'seccompProfile (forbidden annotation seccomp.security.alpha.kubernetes.io/pod="unconfined")',
    ],
    [
      'baseline',
      context({ windowsOptions: { hostProcess: true } }),
      {},
      'hostProcess (container "a" must not set securityContext.windowsOptions.hostProcess=true)',
    ],
    ['restricted', restricted({}), volumes('emptyDir', 'projected'), ''],
    [
      'restricted',
      {},
      {},
      'allowPrivilegeEscalation != false (container "a" must set ' +
        'securityContext.allowPrivilegeEscalation=false), unrestricted capabilities (container ' +
        '"a" must set securityContext.capabilities.drop=["ALL"]), runAsNonRoot != true (pod or ' +
        'container "a" must set securityContext.runAsNonRoot=true), seccompProfile (pod or ' +
        'container "a" must set securityContext.seccompProfile.type to "RuntimeDefault" or ' +
        '"Localhost")',
    ],
    [
      'restricted',
      restricted({ runAsNonRoot: false, runAsUser: 0, capabilities: { add: ['KILL'] } }),
      volumes('hostPath', 'nfs'),
      'unrestricted capabilities (container "a" must set securityContext.capabilities.drop=' +
        '["ALL"]; container "a" must not include "KILL" in securityContext.capabilities.add), ' +
        'restricted volume types (volumes "v0", "v1" use restricted volume types "hostPath", ' +
        '"nfs"), runAsNonRoot != true (container "a" must not set ' +
        'securityContext.runAsNonRoot=false), runAsUser=0 (container "a" must not set runAsUser=0)',
    ],
    ['restricted', restricted({ runAsUser: 0 }), { hostUsers: false }, ''],
    [
      'restricted',
      context({ runAsNonRoot: true, seccompProfile: { type: 'Localhost' } }),
      { os: { name: 'windows' } },
      '',
    ],
  ];
  for (const [standard, container, spec, text] of cases) {
    t.equal(judge(standard, container, spec), text, `${standard} ${JSON.stringify(container)}`);
  }
  t.end();
});

t.test(
  'K74: labels choose a standard; an invalid one enforces the strictest and never warns',
  (t) => {
    const label = 'pod-security.kubernetes.io';
    const read = (labels: Record<string, string>): string => {
      const { policy, errors } = policyOf(
        Object.fromEntries(
          Object.entries(labels).map(([name, value]) => [`${label}/${name}`, value]),
        ),
      );
      const names = [policy.enforce, policy.warn, policy.audit].map(standardName).join(' ');
      return [names, ...errors.map(({ field, message }) => `${field}: ${message}`)].join('\n');
    };
    const none = 'privileged:latest';
    t.equal(read({}), `${none} ${none} ${none}`);
    t.equal(read({ enforce: 'baseline' }), `baseline:latest baseline:latest ${none}`);
    t.equal(
      read({ enforce: 'baseline', 'enforce-version': 'v1.30', audit: 'restricted' }),
      'baseline:v1.30 baseline:v1.30 restricted:latest',
    );
    t.equal(
      read({ enforce: 'baseline', 'enforce-version': 'v1.30', 'warn-version': 'v1.2' }),
      `baseline:v1.30 baseline:v1.2 ${none}`,
    );
    t.equal(
      read({ enforce: 'restricted', warn: 'privileged' }),
      `restricted:latest ${none} ${none}`,
    );
    const levels = 'must be one of privileged, baseline, restricted';
    t.equal(
      read({ enforce: 'strict', 'warn-version': 'v1.030', warn: 'x' }),
      [
        `restricted:latest ${none} ${none}`,
        `metadata.labels[${label}/enforce]: Invalid value: "strict": ${levels}`,
        `metadata.labels[${label}/warn]: Invalid value: "x": ${levels}`,
        `metadata.labels[${label}/warn-version]: Invalid value: "v1.030": must be "latest" or "v1.x"`,
      ].join('\n'),
    );
    t.end();
  },
);
