pod: &pod
  apiVersion: v1
  kind: Pod
  spec:
    containers: &containers [{ name: c, image: nginx }]

pod-container:
  <<: *pod
  x-gated: { ContainerRestartRules: [spec.containers.0.restartPolicy] }
  spec:
    restartPolicy: OnFailure
    terminationGracePeriodSeconds: 20
    containers:
      - name: c
        image: registry.example.com:5000/web:1.2
        imagePullPolicy: Never
        command: [sh]
        args: [-c]
        workingDir: /srv
        stdin: true
        stdinOnce: true
        tty: true
        terminationMessagePath: /tmp/end
        terminationMessagePolicy: FallbackToLogsOnError
        ports: [{ name: http, containerPort: 80, hostPort: 8080, hostIP: 10.1.2.3, protocol: TCP }]
        restartPolicy: Never
        restartPolicyRules: [{ action: Restart, exitCodes: { operator: In, values: [42] } }]
        lifecycle:
          postStart: { exec: { command: [date] } }
          preStop: { sleep: { seconds: 20 } }
          stopSignal: SIGUSR1
        livenessProbe:
          httpGet:
            {
              path: /live,
              port: http,
              host: h,
              scheme: HTTPS,
              httpHeaders: [{ name: X-A, value: b }],
            }
          initialDelaySeconds: 1
          timeoutSeconds: 2
          periodSeconds: 3
          successThreshold: 1
          failureThreshold: 4
          terminationGracePeriodSeconds: 5
        readinessProbe: { tcpSocket: { port: 80, host: h }, successThreshold: 2 }
        startupProbe: { grpc: { port: 90, service: s } }
    initContainers:
      - name: sidecar
        image: proxy
        restartPolicy: Always
        ports: [{ name: http, containerPort: 80 }]
        lifecycle: { preStop: { httpGet: { port: 80 } } }
        readinessProbe: { exec: { command: [date] } }

pod-environment:
  <<: *pod
  x-gated: { EnvFiles: [spec.containers.0.env.5] }
  spec:
    volumes: [{ name: files }]
    containers:
      - name: c
        image: nginx
        env:
          - { name: A, value: a }
          - {
              name: B,
              valueFrom: { fieldRef: { apiVersion: v1, fieldPath: "metadata.labels['a']" } },
            }
          - {
              name: C,
              valueFrom:
                { resourceFieldRef: { containerName: c, resource: limits.cpu, divisor: 1m } },
            }
          - { name: D, valueFrom: { configMapKeyRef: { name: m, key: k, optional: true } } }
          - { name: E, valueFrom: { secretKeyRef: { name: s, key: k, optional: false } } }
          - {
              name: F,
              valueFrom: { fileKeyRef: { volumeName: files, path: env, key: K, optional: true } },
            }
        envFrom:
          - { prefix: M_, configMapRef: { name: m, optional: true } }
          - { secretRef: { name: s, optional: true } }

pod-resources:
  <<: *pod
  x-gated:
    DynamicResourceAllocation:
      [status.resourceClaimStatuses, status.containerStatuses.0.allocatedResourcesStatus.0]
  spec:
    resources: { limits: { cpu: '2', memory: 1Gi }, requests: { cpu: '1' } }
    resourceClaims:
      - { name: gpu, resourceClaimName: shared }
      - { name: nic, resourceClaimTemplateName: nics }
    containers:
      - name: c
        image: nginx
        resizePolicy: [{ resourceName: memory, restartPolicy: RestartContainer }]
        resources:
          limits: { cpu: '1', memory: 128Mi, hugepages-2Mi: 4Mi, example.com/fpga: '1' }
          requests: { cpu: 100u, ephemeral-storage: 1Gi, example.com/fpga: '1' }
          claims: [{ name: gpu, request: large }, { name: nic }]
  status:
    resourceClaimStatuses: [{ name: nic, resourceClaimName: nic-1 }]
    extendedResourceClaimStatus:
      resourceClaimName: extended
      requestMappings: [{ containerName: c, resourceName: example.com/fpga, requestName: r }]
    containerStatuses:
      - name: c
        allocatedResources: { cpu: '1' }
        resources: { limits: { cpu: '1' }, requests: { cpu: 500m } }
        allocatedResourcesStatus:
          - { name: 'claim:gpu/large', resources: [{ resourceID: a, health: Healthy }] }
          - { name: example.com/fpga }

pod-network:
  <<: *pod
  x-selectors: [spec.hostNetwork=true, spec.restartPolicy=Always, status.phase=Pending]
  spec:
    containers: [{ name: c, image: nginx, ports: [{ containerPort: 80, hostPort: 80 }] }]
    hostNetwork: true
    hostPID: true
    hostIPC: true
    shareProcessNamespace: false
    hostname: web
    subdomain: cluster
    setHostnameAsFQDN: true
    hostAliases: [{ ip: 10.1.2.3, hostnames: [a.example.com] }]
    dnsPolicy: None
    dnsConfig:
      { nameservers: [10.1.2.4], searches: [example.com], options: [{ name: ndots, value: '2' }] }
    enableServiceLinks: false
    automountServiceAccountToken: false
    imagePullSecrets: [{ name: pull }]
    readinessGates: [{ conditionType: example.com/ready }]
    activeDeadlineSeconds: 60

pod-security:
  <<: *pod
  spec:
    os: { name: linux }
    hostUsers: false
    hostNetwork: false
    hostIPC: false
    hostnameOverride: a.example.com
    securityContext:
      runAsUser: 1000
      runAsGroup: 1000
      runAsNonRoot: true
      fsGroup: 2000
      fsGroupChangePolicy: OnRootMismatch
      supplementalGroups: [3000]
      supplementalGroupsPolicy: Strict
      seLinuxOptions: { user: u, role: r, type: t, level: l }
      seLinuxChangePolicy: Recursive
      sysctls: [{ name: net.core.somaxconn, value: '1024' }, { name: kernel.shmmax, value: '1' }]
      seccompProfile: { type: RuntimeDefault }
      appArmorProfile: { type: Unconfined }
    containers:
      - name: c
        image: nginx
        securityContext:
          capabilities: { add: [NET_ADMIN], drop: [ALL] }
          privileged: false
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          runAsUser: 1
          runAsGroup: 1
          procMount: Unmasked
          seccompProfile: { type: Localhost, localhostProfile: a.json }
          appArmorProfile: { type: Localhost, localhostProfile: a }

pod-windows:
  <<: *pod
  spec:
    os: { name: windows }
    hostNetwork: true
    hostPID: false
    securityContext:
      windowsOptions:
        {
          hostProcess: true,
          runAsUserName: 'NT AUTHORITY\SYSTEM',
          gmsaCredentialSpecName: g,
          gmsaCredentialSpec: s,
        }
    containers:
      - { name: c, image: nginx, securityContext: { windowsOptions: { hostProcess: true } } }
      - { name: d, image: nginx }

pod-annotations:
  <<: *pod
  metadata:
    annotations: &annotations
      container.apparmor.security.beta.kubernetes.io/c: localhost/a
      container.seccomp.security.alpha.kubernetes.io/c: unconfined
      seccomp.security.alpha.kubernetes.io/pod: runtime/default
      controller.kubernetes.io/pod-deletion-cost: '5'
      scheduler.alpha.kubernetes.io/critical-pod: ''
      scheduler.alpha.kubernetes.io/tolerations: '[{"operator":"Exists"}]'
  spec:
    containers: *containers
    securityContext: { seccompProfile: { type: RuntimeDefault } }

pod-mirror:
  <<: *pod
  metadata: { annotations: { kubernetes.io/config.mirror: hash } }
  spec: { containers: *containers, nodeName: node-1 }

pod-node-selection:
  <<: *pod
  spec:
    containers: *containers
    schedulerName: other
    schedulingGates: [{ name: example.com/gate }]
    nodeSelector: { beta.kubernetes.io/os: linux }
    tolerations:
      - { key: a, operator: Equal, value: b, effect: NoExecute, tolerationSeconds: 30 }
      - { key: b, operator: Exists }
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms:
            - matchExpressions: [{ key: beta.kubernetes.io/arch, operator: In, values: [arm64] }]
              matchFields: [{ key: metadata.name, operator: NotIn, values: [node-1] }]
        preferredDuringSchedulingIgnoredDuringExecution:
          - {
              weight: 100,
              preference: { matchExpressions: [{ key: cores, operator: Gt, values: ['4'] }] },
            }

pod-spreading:
  <<: *pod
  metadata: { labels: { hash: h, tenant: t } }
  spec:
    containers: *containers
    affinity:
      podAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: zone
            labelSelector: { matchExpressions: [{ key: app, operator: In, values: [db] }] }
            namespaces: [default]
            namespaceSelector: { matchLabels: { a: b } }
            matchLabelKeys: [hash]
            mismatchLabelKeys: [tenant]
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - { weight: 1, podAffinityTerm: { topologyKey: zone, labelSelector: {} } }
    topologySpreadConstraints:
      - maxSkew: 1
        minDomains: 2
        topologyKey: zone
        whenUnsatisfiable: DoNotSchedule
        nodeAffinityPolicy: Honor
        nodeTaintsPolicy: Ignore
        labelSelector: { matchLabels: { app: web } }
        matchLabelKeys: [hash]

pod-mounts:
  <<: *pod
  spec:
    containers:
      - name: c
        image: nginx
        volumeMounts:
          - {
              name: host,
              mountPath: /a,
              readOnly: true,
              recursiveReadOnly: Enabled,
              mountPropagation: None,
              subPath: a,
            }
          - { name: scratch, mountPath: /b, subPathExpr: $(A) }
        volumeDevices: [{ name: claim, devicePath: /dev/a }]
    volumes:
      - { name: host, hostPath: { path: /var, type: Directory } }
      - { name: scratch, emptyDir: { medium: Memory, sizeLimit: 1Gi } }
      - { name: claim, persistentVolumeClaim: { claimName: data, readOnly: true } }
      - { name: image, image: { reference: data, pullPolicy: Never } }
      - name: csi
        csi:
          {
            driver: csi.example.com,
            readOnly: true,
            fsType: ext4,
            volumeAttributes: { a: b },
            nodePublishSecretRef: { name: s },
          }
      - name: ephemeral
        ephemeral:
          volumeClaimTemplate:
            metadata: { labels: { a: b }, annotations: { c: d } }
            spec:
              {
                accessModes: [ReadWriteOnce],
                storageClassName: fast,
                resources: { requests: { storage: 1Gi } },
              }

pod-files:
  <<: *pod
  spec:
    containers: *containers
    volumes:
      - {
          name: a,
          secret:
            {
              secretName: s,
              defaultMode: 511,
              optional: true,
              items: [{ key: k, path: p, mode: 256 }],
            },
        }
      - { name: b, configMap: { name: m, defaultMode: 256, items: [{ key: k, path: p }] } }
      - name: c
        downwardAPI:
          defaultMode: 256
          items:
            - { path: p, mode: 256, fieldRef: { fieldPath: metadata.labels } }
            - {
                path: q,
                resourceFieldRef: { containerName: c, resource: limits.memory, divisor: 1Mi },
              }
      - name: d
        projected:
          defaultMode: 256
          sources:
            - secret: { name: s, items: [{ key: k, path: p }] }
            - configMap: { name: m, items: [{ key: k, path: p/q }] }
            - downwardAPI: { items: [{ path: r, fieldRef: { fieldPath: metadata.name } }] }
            - serviceAccountToken: { audience: a, expirationSeconds: 600, path: token }
            - clusterTrustBundle: { name: bundle, path: ca }
            - podCertificate: { signerName: example.com/a, keyType: ED25519, keyPath: key }

pod-network-volumes:
  <<: *pod
  spec:
    containers: *containers
    volumes:
      - { name: a, nfs: { server: s, path: /p, readOnly: true } }
      - name: b
        iscsi:
          {
            targetPortal: 'h:3260',
            iqn: 'iqn.2001-04.com.example:disk',
            lun: 255,
            iscsiInterface: i,
            portals: [p],
            chapAuthDiscovery: true,
            chapAuthSession: false,
            secretRef: { name: s },
            initiatorName: eui.0123456789abcdef,
          }
      - { name: c, fc: { targetWWNs: [w], lun: 1, fsType: ext4 } }
      - { name: d, fc: { wwids: [w] } }
      - { name: e, glusterfs: { endpoints: e, path: p } }
      - {
          name: f,
          rbd: { monitors: [m], image: i, pool: p, user: u, keyring: k, secretRef: { name: s } },
        }
      - {
          name: g,
          cephfs: { monitors: [m], path: p, user: u, secretFile: f, secretRef: { name: s } },
        }
      - { name: h, quobyte: { registry: 'h:7861', volume: v, user: u, group: g, tenant: t } }
      - { name: i, gitRepo: { repository: r, revision: v, directory: d } }

pod-vendor-volumes:
  <<: *pod
  spec:
    containers: *containers
    volumes:
      - { name: a, gcePersistentDisk: { pdName: d, partition: 255 } }
      - { name: b, awsElasticBlockStore: { volumeID: v, partition: 1 } }
      - {
          name: c,
          azureDisk:
            {
              diskName: d,
              diskURI: /subscriptions/s,
              kind: Managed,
              cachingMode: None,
              fsType: xfs,
              readOnly: true,
            },
        }
      - { name: d, azureFile: { secretName: s, shareName: share } }
      - { name: e, cinder: { volumeID: v, secretRef: { name: s } } }
      - { name: f, flexVolume: { driver: d, options: { a: b }, secretRef: { name: s } } }
      - { name: g, flocker: { datasetName: d } }
      - { name: h, vsphereVolume: { volumePath: p, storagePolicyName: s, storagePolicyID: i } }
      - { name: i, photonPersistentDisk: { pdID: p } }
      - { name: j, portworxVolume: { volumeID: v } }
      - {
          name: k,
          scaleIO:
            {
              gateway: g,
              system: s,
              volumeName: v,
              secretRef: { name: s },
              storageMode: m,
              sslEnabled: true,
            },
        }
      - { name: l, storageos: { volumeName: v, volumeNamespace: ns, secretRef: { name: s } } }

pod-status:
  <<: *pod
  spec:
    restartPolicy: Never
    containers: *containers
    initContainers: [{ name: i, image: busybox }]
  status:
    observedGeneration: 1
    phase: Running
    message: m
    reason: r
    nominatedNodeName: node-1
    qosClass: BestEffort
    hostIP: 10.0.0.1
    hostIPs: [{ ip: 10.0.0.1 }, { ip: '2001:db8::1' }]
    podIP: 10.1.0.1
    podIPs: [{ ip: 10.1.0.1 }, { ip: '2001:db8::2' }]
    startTime: &time '2015-03-04T05:06:07Z'
    conditions:
      - {
          type: Ready,
          status: 'True',
          observedGeneration: 1,
          reason: r,
          message: m,
          lastProbeTime: *time,
          lastTransitionTime: *time,
        }
    initContainerStatuses:
      - {
          name: i,
          state:
            { terminated: { exitCode: 0, reason: Completed, startedAt: *time, finishedAt: *time } },
        }
    containerStatuses:
      - name: c
        ready: true
        started: true
        restartCount: 1
        image: nginx
        imageID: i
        containerID: c
        state: { running: { startedAt: *time } }
        lastState: { waiting: { reason: r, message: m } }
        user: { linux: { uid: 1, gid: 1, supplementalGroups: [2] } }
        volumeMounts: [{ name: v, mountPath: /v, readOnly: true, recursiveReadOnly: Disabled }]

# Admission would look up the classes and the account that this names, if it were a pod.
podtemplate:
  apiVersion: v1
  kind: PodTemplate
  template:
    metadata: { name: t, labels: { app: web }, annotations: *annotations }
    spec:
      containers: *containers
      serviceAccountName: runner
      serviceAccount: legacy
      priorityClassName: high
      priority: 10
      preemptionPolicy: Never
      runtimeClassName: sandbox
      overhead: { memory: 1Mi }
      terminationGracePeriodSeconds: 0

replicationcontroller:
  apiVersion: v1
  kind: ReplicationController
  x-selectors: [status.replicas=2]
  spec:
    replicas: 2
    minReadySeconds: 1
    selector: { app: web }
    template:
      metadata: { labels: { app: web } }
      spec: { containers: *containers, restartPolicy: Always }
  status:
    replicas: 2
    fullyLabeledReplicas: 2
    readyReplicas: 2
    availableReplicas: 2
    observedGeneration: 1
    conditions: [{ type: ReplicaFailure, status: 'True', lastTransitionTime: *time }]
