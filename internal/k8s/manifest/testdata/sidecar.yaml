# Adds storebench monitor to each pod and causes a rolling restart:
#   kubectl patch statefulset nats --patch-file FILE
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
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
        image: storebench:1.0
        name: storebench
        ports:
        - containerPort: 9420
          name: storebench
        resources:
          limits:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsUser: 0
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /data
          name: nats-js
