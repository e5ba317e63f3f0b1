# storebench: storebench monitor beside each nats-server, on its volume. A patch for the
# StatefulSet nats, whose pods it restarts one after the other:
#
#   kubectl patch statefulset nats --patch-file FILE
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "nats"
spec:
  template:
    metadata:
      annotations:
        # kubectl logs and exec go on to mean nats-server when no container is named.
        kubectl.kubernetes.io/default-container: "nats"
    spec:
      containers:
        - name: "storebench"
          image: "storebench:1.0"
          args:
            - "monitor"
            - "/data"
            - "--listen"
            - ":9420"
          ports:
            - name: "storebench"
              containerPort: 9420
          # Requests are the limits, so that a pod that is Guaranteed stays so.
          resources:
            requests:
              cpu: "100m"
              memory: "128Mi"
            limits:
              cpu: "100m"
              memory: "128Mi"
          securityContext:
            # The user that nats-server runs as: the directory is that user's.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: "nats-js"
              mountPath: "/data"
