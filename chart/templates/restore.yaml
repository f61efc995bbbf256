{{- if .Values.maintenance }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "keelson.name" . }}-maintenance
  labels: {{ include "keelson.labels" . }}
data:
  # Reads a backup from standard input. The old data moves aside only after a complete restore.
  # The token keeps out the members of an earlier restore.
  restore: |
    #!/bin/sh -e
    work=$ETCD_DATA_DIR.restoring
    rm -rf "$work"; mkdir "$work"; trap 'rm -rf "$work"' EXIT
    cat > "$work/backup"
    keelson snapshot restore "$work/backup" --data-dir "$work/data" --name "$ETCD_NAME" \
      --initial-cluster "$ETCD_INITIAL_CLUSTER" --initial-cluster-token release-{{ .Release.Revision }} \
      --initial-advertise-peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS" > "$work/output"
    [ ! -e "$ETCD_DATA_DIR" ] || mv -T "$ETCD_DATA_DIR" "$ETCD_DATA_DIR.before-$(date -u +%Y%m%dT%H%M%SZ)"
    mv -T "$work/data" "$ETCD_DATA_DIR"
    sync -f "$ETCD_DATA_DIR"
    sed "s| to $work[^ ]*||; 2q" "$work/output"
{{- end }}
