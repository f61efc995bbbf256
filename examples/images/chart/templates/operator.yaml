apiVersion: apps/v1
kind: Deployment
metadata:
  name: greeter
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: { app: greeter }
  template:
    metadata:
      labels: { app: greeter }
    spec:
      serviceAccountName: greeter
      containers:
        - name: operator
          image: {{ .Values.image }}
          args: [--port=19443, --certificates=/etc/greeter/tls]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          ports:
            - { name: https, containerPort: 19443 }
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /readyz }
            periodSeconds: 1
          volumeMounts:
            - { name: tls, mountPath: /etc/greeter/tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: greeter-tls }
---
apiVersion: v1
kind: Service
metadata:
  name: greeter
spec:
  selector: { app: greeter }
  ports:
    - { port: 443, targetPort: https }
