{{- $name := include "keelson.name" . }}
{{- $labels := include "keelson.labels" . }}
{{- $domain := include "keelson.domain" . }}
{{- $scheme := ternary "https" "http" .Values.tls.enabled }}
{{- $secrets := dict "peer" (.Values.tls.peerSecret | default (print $name "-peer")) }}
{{- if .Values.tls.enabled }}{{ $_ := set $secrets "server" (.Values.tls.serverSecret | default (print $name "-server")) }}{{ end }}
{{- if .Values.auth.enabled }}{{ $_ := set $secrets "root" (.Values.auth.existingSecret | default (print $name "-root")) }}{{ end }}
{{- $claims := dict "data" .Values.persistence }}
{{- if not .Values.backup.existingClaim }}{{ $_ := set $claims "backups" .Values.backup }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{ $labels }}
spec:
  replicas: 3
  serviceName: {{ $name }}-headless
  # Founding the cluster takes all members.
  podManagementPolicy: Parallel
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ include "keelson.asText" (dict "value" .Values.podAnnotations "path" "podAnnotations") }}
    spec:
      automountServiceAccountToken: false
      # A Service named etcd or keelson would add variables that look like settings.
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ include "keelson.asText" (dict "value" .Values.imagePullSecrets "path" "imagePullSecrets") }}
      nodeSelector: {{ include "keelson.asText" (dict "value" .Values.nodeSelector "path" "nodeSelector") }}
      tolerations: {{ include "keelson.asText" (dict "value" .Values.tolerations "path" "tolerations" "numbers" (list "tolerationSeconds")) }}
      affinity: {{ if .Values.affinity }}{{ include "keelson.asText" (dict "value" .Values.affinity "path" "affinity" "numbers" (list "weight")) }}{{ else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: {{ $labels }} } }
        {{- end }}
      containers:
        - name: keelson
          image: {{ quote .Values.image }}
          {{- if .Values.maintenance }}
          command: [sh, -c, 'trap exit TERM; sleep infinity & wait']
          {{- else }}
          command: [keelson, etcd]
          args:
            - --self-heal
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --advertise-client-urls={{ $scheme }}://$(ETCD_NAME).{{ $domain }}:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --peer-cert-file=/etc/keelson/peer/tls.crt
            - --peer-key-file=/etc/keelson/peer/tls.key
            - --peer-trusted-ca-file=/etc/keelson/peer/ca.crt
            - --peer-client-cert-auth
            - --peer-cert-allowed-cn={{ $name }}-peer
            {{- if .Values.tls.enabled }}
            - --cert-file=/etc/keelson/server/tls.crt
            - --key-file=/etc/keelson/server/tls.key
            {{- end }}
            {{- if .Values.tls.clientCertAuth }}
            - --trusted-ca-file=/etc/keelson/server/ca.crt
            - --client-cert-auth
            {{- end }}
            - --backup-dir=/backups
            - {{ print "--backup-interval=" .Values.backup.interval | quote }}
            - --backup-keep={{ .Values.backup.keep }}
            {{- /* Without toJson, a large number would get an exponent. Kubernetes expands $(NAME), and reads $$ as $. */}}
            {{- range $flag, $value := .Values.settings }}
            - {{ printf "--%s=%s" $flag (ternary $value (toJson $value) (kindIs "string" $value)) | replace "$" "$$" | quote }}
            {{- end }}
          # A member listens only after it has verified its data, or found its peers.
          startupProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1800 }
          livenessProbe: { httpGet: { path: /livez, port: metrics }, timeoutSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 3, timeoutSeconds: 5 }
          # Serves until the Service has stopped sending new connections.
          lifecycle: { preStop: { exec: { command: [sleep, '3'] } } }
          {{- end }}
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: 'https://$(ETCD_NAME).{{ $domain }}:2380' }
            - name: ETCD_INITIAL_CLUSTER
              value: {{ range until 3 }}{{ if . }},{{ end }}{{ $name }}-{{ . }}=https://{{ $name }}-{{ . }}.{{ $domain }}:2380{{ end }}
            - { name: ETCDCTL_ENDPOINTS, value: '{{ $scheme }}://$(ETCD_NAME).{{ $domain }}:2379' }
            {{- if .Values.tls.enabled }}
            - { name: ETCDCTL_CACERT, value: /etc/keelson/server/ca.crt }
            {{- end }}
            {{- if .Values.tls.clientCertAuth }}
            - { name: ETCDCTL_CERT, value: /etc/keelson/server/tls.crt }
            - { name: ETCDCTL_KEY, value: /etc/keelson/server/tls.key }
            {{- end }}
            {{- if .Values.auth.enabled }}
            - { name: ETCD_ROOT_PASSWORD_FILE, value: /etc/keelson/root/{{ .Values.auth.passwordKey }} }
            - { name: ETCDCTL_USER, value: root }
            - name: ETCDCTL_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote $secrets.root }}, key: {{ quote .Values.auth.passwordKey }} } }
            - { name: KEELSON_PASSWORD, value: $(ETCDCTL_PASSWORD) }
            {{- end }}
          ports: [{ name: client, containerPort: 2379 }, { name: peer, containerPort: 2380 }, { name: metrics, containerPort: 2381 }]
          resources: {{ toJson .Values.resources }}
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            - { name: backups, mountPath: /backups }
            - { name: tmp, mountPath: /tmp }
            {{- range $use, $_ := $secrets }}
            - { name: {{ $use }}, mountPath: /etc/keelson/{{ $use }} }
            {{- end }}
            {{- if .Values.maintenance }}
            - { name: maintenance, mountPath: /maintenance }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- range $use, $secret := $secrets }}
        - { name: {{ $use }}, secret: { secretName: {{ quote $secret }} } }
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- if .Values.maintenance }}
        - { name: maintenance, configMap: { name: {{ $name }}-maintenance, defaultMode: 0555 } }
        {{- end }}
  volumeClaimTemplates:
    {{- range $use, $claim := $claims }}
    - metadata: { name: {{ $use }} }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ $claim.size }} } }
        {{- with $claim.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- end }}
