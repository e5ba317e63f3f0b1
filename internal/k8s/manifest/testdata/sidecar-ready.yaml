# Adds storebench monitor to each pod and causes a rolling restart:
#   kubectl patch statefulset nats --namespace queues --patch-file FILE
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
  namespace: queues
spec:
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: nats
    spec:
      containers:
      - args:
        - monitor
        - /data
        - --listen
        - :9420
        - --interval
        - 5s
        image: storebench:1.0
        name: storebench
        ports:
        - containerPort: 9420
          name: storebench
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /healthz
            port: storebench
          periodSeconds: 5
        resources:
          limits:
            cpu: 100m
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsUser: 1000
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /data
          name: nats-js
