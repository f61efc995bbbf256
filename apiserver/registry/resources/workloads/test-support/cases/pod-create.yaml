amounts are rounded up to thousandths, and limits are requested:
  container: { resources: { limits: { cpu: 100u, memory: 1Gi } } }
  has: { spec.containers.0.resources.requests.cpu: 1m, status.qosClass: Guaranteed }

pod-level requests come from the containers, or else from the limits:
  spec: { resources: { limits: { cpu: 2, memory: 1Gi } } }
  container: { resources: { requests: { cpu: 1 } } }
  has: { spec.resources.requests: { cpu: '1', memory: 1Gi }, status.qosClass: Burstable }

a limit with a zero request is burstable:
  container: { resources: { limits: { cpu: 1 }, requests: { cpu: 0 } } }
  has: { status.qosClass: Burstable }

only a valid reference to latest is always pulled:
  spec:
    {
      containers:
        [{ name: a, image: 'Host:5000/a_b' }, { name: b, image: Nginx }, { name: c, image: 'a:1' }],
    }
  has:
    {
      spec.containers.0.imagePullPolicy: Always,
      spec.containers.1.imagePullPolicy: IfNotPresent,
      spec.containers.2.imagePullPolicy: IfNotPresent,
    }

a negative grace period becomes one second:
  spec: { terminationGracePeriodSeconds: -5 }
  has: { spec.terminationGracePeriodSeconds: 1 }

gated fields are dropped:
  container: { lifecycle: { stopSignal: SIGHUP } }
  spec:
    {
      os: { name: linux },
      volumes:
        [{ name: v, projected: { sources: [{ clusterTrustBundle: { name: b, path: p } }] } }],
    }
  has: { spec.volumes.0.projected.sources.0.clusterTrustBundle.name: b }
  upTo:
    '1.32': null
    '1.36':
      has: { spec.containers.0.lifecycle: null, spec.volumes.0.projected.sources: [{}] }
      warnings:
        - volume "v" (Projected) has no sources provided

label keys are merged into the selector:
  metadata: { labels: { a: b } }
  spec:
    {
      topologySpreadConstraints:
        [
          {
            maxSkew: 1,
            topologyKey: z,
            whenUnsatisfiable: DoNotSchedule,
            labelSelector: {},
            matchLabelKeys: [a, c],
          },
        ],
    }
  has:
    {
      spec.topologySpreadConstraints.0.labelSelector.matchExpressions:
        [{ key: a, operator: In, values: [b] }],
    }

a label key that the selector has too:
  metadata: { labels: { a: b } }
  spec:
    {
      affinity:
        {
          podAffinity:
            {
              requiredDuringSchedulingIgnoredDuringExecution:
                [
                  {
                    topologyKey: z,
                    labelSelector: { matchLabels: { a: b } },
                    matchLabelKeys: [a],
                    mismatchLabelKeys: [a],
                  },
                ],
            },
        },
    }
  causes:
    - spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].matchLabelKeys[0]
      Invalid
    - spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0][0] Invalid

an AppArmor annotation is copied to the field:
  metadata: { annotations: { container.apparmor.security.beta.kubernetes.io/c: unconfined } }
  has: { spec.containers.0.securityContext.appArmorProfile.type: Unconfined }
  warnings:
    - 'metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]: deprecated since
      v1.30; use the "appArmorProfile" field instead'

annotations that are malformed or contradict fields:
  metadata:
    {
      annotations:
        {
          container.apparmor.security.beta.kubernetes.io/x: unconfined,
          container.seccomp.security.alpha.kubernetes.io/c: localhost/a,
          controller.kubernetes.io/pod-deletion-cost: '+1',
          kubernetes.io/config.mirror: m,
        },
    }
  container: { securityContext: { seccompProfile: { type: Localhost, localhostProfile: b } } }
  causes:
    - metadata.annotations[container.apparmor.security.beta.kubernetes.io/x] Invalid
    - metadata.annotations[controller.kubernetes.io/pod-deletion-cost] Invalid
    - metadata.annotations[kubernetes.io/config.mirror] Invalid
    - spec.containers[0].securityContext.seccompProfile.localhostProfile Forbidden

Linux fields in a Windows pod:
  spec:
    {
      os: { name: windows },
      hostUsers: true,
      resources: {},
      securityContext: { runAsUser: 0, fsGroup: 1 },
    }
  container: { securityContext: { privileged: false, capabilities: {} } }
  causes:
    - spec.containers[0].securityContext.capabilities Forbidden
    - spec.containers[0].securityContext.privileged Forbidden
    - spec.hostUsers Forbidden
    - spec.resources Forbidden
    - spec.securityContext.fsGroup Forbidden
    - spec.securityContext.runAsUser Forbidden

Windows options in a Linux pod:
  spec: { os: { name: linux } }
  container: { securityContext: { windowsOptions: { hostProcess: true, runAsUserName: 'a\b\c' } } }
  causes:
    - spec.containers[0].securityContext.windowsOptions Forbidden
    - spec.containers[0].securityContext.windowsOptions.runAsUserName Invalid
    - spec.hostNetwork Invalid

namespaces of the node:
  spec:
    {
      hostUsers: false,
      hostNetwork: true,
      hostPID: true,
      hostIPC: true,
      shareProcessNamespace: true,
      hostnameOverride: h,
      securityContext: { sysctls: [{ name: net/a }, { name: fs.mqueue.a }, { name: vm.a }] },
    }
  causes:
    - spec.HostIPC Forbidden
    - spec.HostPID Forbidden
    - spec.hostNetwork Forbidden
    - spec.hostnameOverride Forbidden
    - spec.securityContext.shareProcessNamespace Invalid
    - spec.securityContext.sysctls[0].name Invalid
    - spec.securityContext.sysctls[1].name Invalid

values that need a feature gate or a user namespace:
  spec:
    {
      securityContext: { seLinuxChangePolicy: MountOption },
      tolerations: [{ key: a, operator: Gt, value: '1' }],
    }
  container: { securityContext: { procMount: Unmasked } }
  causes:
    - spec.containers[0].securityContext.procMount Invalid
    - spec.tolerations[0].operator NotSupported
  upTo:
    '1.32': null
    '1.36':
      causes:
        - spec.containers[0].securityContext.procMount Invalid
        - spec.securityContext.seLinuxChangePolicy NotSupported
        - spec.tolerations[0].operator NotSupported

mounts and devices that collide:
  spec: { volumes: [{ name: v }] }
  container:
    volumeMounts:
      [
        {
          name: v,
          mountPath: /a,
          subPath: a,
          subPathExpr: b,
          recursiveReadOnly: Enabled,
          mountPropagation: Bidirectional,
        },
      ]
    volumeDevices: [{ name: v, devicePath: /a }, { name: w, devicePath: /a/../b }]
  causes:
    - spec.containers[0].volumeDevices[0].devicePath Invalid
    - spec.containers[0].volumeDevices[0].name Invalid
    - spec.containers[0].volumeDevices[1].devicePath Invalid
    - spec.containers[0].volumeDevices[1].name NotFound
    - spec.containers[0].volumeMounts.mountPropagation Forbidden
    - spec.containers[0].volumeMounts.recursiveReadOnly Forbidden
    - spec.containers[0].volumeMounts[0].mountPath Invalid
    - spec.containers[0].volumeMounts[0].name Invalid
    - spec.containers[0].volumeMounts[0].subPathExpr Invalid

malformed volume sources:
  metadata: { name: sources }
  spec:
    volumes:
      - { name: a, emptyDir: {}, cephfs: {}, downwardAPI: {} }
      - { name: b, gcePersistentDisk: { pdName: d, partition: 256 } }
      - { name: c, iscsi: { targetPortal: p, iqn: iqn.x, chapAuthSession: true } }
      - { name: d, fc: { targetWWNs: [a], wwids: [b] } }
      - { name: e, flexVolume: { driver: d, options: { a.k8s.io/b: c } } }
      - { name: f, ephemeral: { volumeClaimTemplate: { metadata: { name: c, uid: u } } } }
      - { name: g, persistentVolumeClaim: { claimName: sources-f } }
      - {
          name: h,
          projected:
            {
              sources:
                [
                  { secret: { name: s, items: [{ key: a, path: p }, { key: b, path: p }] } },
                  { serviceAccountToken: { path: /t } },
                ],
            },
        }
  causes:
    - spec.volumes[0].cephFS Forbidden
    - spec.volumes[0].downwarAPI Forbidden
    - spec.volumes[1].persistentDisk.partition Invalid
    - spec.volumes[2].iscsi.iqn Invalid
    - spec.volumes[2].iscsi.secretRef Required
    - spec.volumes[3].fc.lun Required
    - spec.volumes[3].fc.targetWWNs Invalid
    - spec.volumes[4].flexVolume.options[a.k8s.io/b] Invalid
    - spec.volumes[5].ephemeral.volumeClaimTemplate.metadata.name Forbidden
    - spec.volumes[5].ephemeral.volumeClaimTemplate.metadata.uID Forbidden
    - spec.volumes[5].ephemeral.volumeClaimTemplate.spec.accessModes Required
    - spec.volumes[5].ephemeral.volumeClaimTemplate.spec.resources[storage] Required
    - spec.volumes[6].persistentVolumeClaim.claimName Invalid
    - spec.volumes[7].projected Invalid
    - spec.volumes[7].projected.path Invalid

malformed environment:
  spec: { volumes: [{ name: v, hostPath: { path: /a } }] }
  container:
    env:
      - { name: A, valueFrom: { fileKeyRef: { volumeName: v, path: p, key: k } } }
      - { name: B, valueFrom: { secretKeyRef: { key: k } } }
      - { name: C, valueFrom: { fieldRef: { apiVersion: v2, fieldPath: metadata.name } } }
      - { name: D, valueFrom: { fieldRef: { fieldPath: spec.host } } }
    envFrom: [{ secretRef: { name: a- } }, {}]
  causes:
    - spec.containers[0].envFrom Invalid
    - spec.containers[0].env[0].valueFrom.fileKeyRef.volumeName Invalid
    - spec.containers[0].env[1].valueFrom.secretKeyRef.name Invalid
    - spec.containers[0].env[2].valueFrom.fieldRef.fieldPath Invalid

restart rules, resize policies and probes:
  spec: { restartPolicy: Never, initContainers: [{ name: c, image: i, lifecycle: {} }] }
  container:
    restartPolicyRules: [{ action: Stop }]
    resizePolicy: [{ resourceName: cpu, restartPolicy: RestartContainer }, { resourceName: cpu }]
    livenessProbe: { exec: { command: [a] }, grpc: { port: 1 }, terminationGracePeriodSeconds: 0 }
    lifecycle: { preStop: { sleep: { seconds: 31 } } }
  causes:
    - spec.containers[0].lifecycle.preStop.sleep Invalid
    - spec.containers[0].livenessProbe.grpc Forbidden
    - spec.containers[0].livenessProbe.terminationGracePeriodSeconds Invalid
    - spec.containers[0].resizePolicy Invalid
    - spec.containers[0].resizePolicy Required
    - spec.containers[0].resizePolicy[1] Duplicate
    - spec.containers[0].restartPolicy Required
    - spec.containers[0].restartPolicyRules[0].action NotSupported
    - spec.containers[0].restartPolicyRules[0].exitCodes Required
    - spec.initContainers[0].lifecycle Forbidden
    - spec.initContainers[0].name Duplicate

claims that overlap or are unknown:
  spec: { resourceClaims: [{ name: a, resourceClaimName: a }] }
  container:
    {
      resources:
        { claims: [{ name: a, request: r }, { name: a, request: s }, { name: a }, { name: b }] },
    }
  causes:
    - spec.containers[0].resources.claims[2] Duplicate
    - spec.containers[0].resources.claims[3] NotFound

ambiguous addresses:
  spec:
    {
      hostAliases: [{ ip: 010.0.0.1 }, { ip: '::ffff:1.2.3.4' }, {}],
      dnsConfig: { searches: [., _a.b., ''] },
    }
  causes:
    - spec.dnsConfig.searches[2] Invalid
    - spec.hostAliases[0].ip Invalid
    - spec.hostAliases[1].ip Invalid
    - spec.hostAliases[2].ip Invalid

warnings about a pod:
  metadata: { name: a.b, annotations: { seccomp.security.alpha.kubernetes.io/pod: docker/default } }
  spec:
    nodeSelector: { beta.kubernetes.io/os: linux }
    imagePullSecrets: [{}, {}]
    dnsConfig: { nameservers: ['2001:DB8:0::1'] }
    volumes:
      [
        { name: a, gitRepo: { repository: r } },
        {
          name: b,
          secret:
            {
              secretName: s,
              items: [{ key: a, path: p/ }, { key: b, path: p/q }, { key: c, path: pq }],
            },
        },
      ]
  warnings:
    - 'metadata.annotations[seccomp.security.alpha.kubernetes.io/pod]: non-functional in v1.27+;
      use the "seccompProfile" field instead'
    - "metadata.name: this is used in the Pod's hostname, which can result in surprising behavior;
      a DNS label is recommended: [must not contain dots]"
    - 'spec.dnsConfig.nameservers[0]: IPv6 address "2001:DB8:0::1" should be in RFC 5952 canonical
      format ("2001:db8::1")'
    - 'spec.imagePullSecrets[0].name: invalid empty name ""'
    - 'spec.imagePullSecrets[1].name: duplicate name ""'
    - 'spec.imagePullSecrets[1].name: invalid empty name ""'
    - 'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os"
      instead'
    - 'spec.volumes[0].gitRepo: deprecated in v1.11, and disabled by default in v1.33+'
    - 'volume "b" (Secret "s"): overlapping paths: "p/q" with "p"'

warnings about a container:
  container:
    resources: { requests: { memory: 100m } }
    env: [{ name: A }, { name: A, value: $(A)b }, { name: A, value: c }]
    ports:
      [
        { containerPort: 1, hostIP: 10.0.0.1 },
        { containerPort: 1, hostPort: 2 },
        { containerPort: 1, hostPort: 2, hostIP: 10.0.0.1 },
      ]
  warnings:
    - 'spec.containers[0].env[2]: hides previous definition of "A", which may be dropped when
      using apply'
    - 'spec.containers[0].ports[0]: hostIP set without hostPort: {Name: HostPort:0 ContainerPort:1
      Protocol:TCP HostIP:10.0.0.1}'
    - 'spec.containers[0].ports[1]: overlapping port definition with spec.containers[0].ports[0]'
    - 'spec.containers[0].ports[2]: dangerously ambiguous port definition with
      spec.containers[0].ports[1]'
    - 'spec.containers[0].ports[2]: overlapping port definition with spec.containers[0].ports[0]'
    - 'spec.containers[0].resources.requests[memory]: fractional byte value "100m" is invalid,
      must be an integer'
