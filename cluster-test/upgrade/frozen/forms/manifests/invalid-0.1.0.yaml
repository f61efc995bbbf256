# What 0.1.0 stored and later releases reject.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: three-digits }
spec: { holderIdentity: a, renewTime: '2026-01-01T00:00:00.123Z' }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: no-spec }
