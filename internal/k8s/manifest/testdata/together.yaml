# storage class gp3, node worker-1: storebench, profile raft, alone at 2026-03-01T12:00:00Z, with the others at 2026-03-01T12:02:00Z
apiVersion: batch/v1
kind: Job
metadata:
  name: "storebench-together-gp3-worker-1"
  labels:
    app.kubernetes.io/name: "storebench"
    app.kubernetes.io/component: "together"
    app.kubernetes.io/instance: "storebench-together-gp3-worker-1"
  annotations:
    storebench/storage-class: "gp3"
spec:
  backoffLimit: 0 # a verdict is not tried again until it pleases
  ttlSecondsAfterFinished: 86400
  activeDeadlineSeconds: 1080
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "storebench"
        app.kubernetes.io/component: "together"
        app.kubernetes.io/instance: "storebench-together-gp3-worker-1"
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      # By a selector and not by nodeName: the scheduler must see the pod, so that a
      # class that binds late (WaitForFirstConsumer) makes its volume there.
      nodeSelector:
        kubernetes.io/hostname: "worker-1"
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # the volume is the group's, so that no root is needed
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # The volume alone, while the others wait for their turn.
      initContainers:
        - name: alone
          image: "storebench:1.0"
          args:
            - check
            - /data
            - "--profile"
            - "raft"
            - "-o"
            - "log"
            - "-o"
            - "brief=/dev/termination-log"
            - "--label"
            - "storage-class=gp3"
            - "--label"
            - "node=worker-1"
            - "--start-at"
            - "2026-03-01T12:00:00Z"
            - "--fail-on"
            - "never"
            - "--duration"
            - "30s"
          env:
            - name: TMPDIR
              value: /tmp
            - name: XDG_STATE_HOME
              value: /tmp
          # The verdict, for: kubectl get pod -o jsonpath='{.status.containerStatuses[0].state.terminated.message}'
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: FallbackToLogsOnError
          # Requests are the limits: the pod is Guaranteed, and nobody else's work on
          # the node spoils the verdict.
          resources:
            requests:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
            limits:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: memory
              mountPath: /dev/shm
            - name: tmp
              mountPath: /tmp
      # At the same time as the others.
      containers:
        - name: together
          image: "storebench:1.0"
          args:
            - check
            - /data
            - "--profile"
            - "raft"
            - "-o"
            - "log"
            - "-o"
            - "brief=/dev/termination-log"
            - "--label"
            - "storage-class=gp3"
            - "--label"
            - "node=worker-1"
            - "--start-at"
            - "2026-03-01T12:02:00Z"
            - "--fail-on"
            - "never"
            - "--duration"
            - "30s"
          env:
            - name: TMPDIR
              value: /tmp
            - name: XDG_STATE_HOME
              value: /tmp
          # The verdict, for: kubectl get pod -o jsonpath='{.status.containerStatuses[0].state.terminated.message}'
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: FallbackToLogsOnError
          # Requests are the limits: the pod is Guaranteed, and nobody else's work on
          # the node spoils the verdict.
          resources:
            requests:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
            limits:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: memory
              mountPath: /dev/shm
            - name: tmp
              mountPath: /tmp
      volumes:
        # The claim is the pod's: Kubernetes makes it for the pod, and removes both together.
        - name: data
          ephemeral:
            volumeClaimTemplate:
              metadata:
                labels:
                  app.kubernetes.io/name: "storebench"
                  app.kubernetes.io/component: "together"
                  app.kubernetes.io/instance: "storebench-together-gp3-worker-1"
              spec:
                accessModes: ["ReadWriteOnce"]
                storageClassName: "gp3"
                resources:
                  requests:
                    storage: "20Gi"
        # The Raft peers that are not on the volume: in memory, so that what is slow is
        # the volume. It counts for the memory limit.
        - name: memory
          emptyDir:
            medium: Memory
            sizeLimit: "2Gi"
        - name: tmp
          emptyDir:
            sizeLimit: 128Mi
---
# storage class gp3, node worker-2: storebench, profile raft, alone at 2026-03-01T12:01:00Z, with the others at 2026-03-01T12:02:00Z
apiVersion: batch/v1
kind: Job
metadata:
  name: "storebench-together-gp3-worker-2"
  labels:
    app.kubernetes.io/name: "storebench"
    app.kubernetes.io/component: "together"
    app.kubernetes.io/instance: "storebench-together-gp3-worker-2"
  annotations:
    storebench/storage-class: "gp3"
spec:
  backoffLimit: 0 # a verdict is not tried again until it pleases
  ttlSecondsAfterFinished: 86400
  activeDeadlineSeconds: 1080
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "storebench"
        app.kubernetes.io/component: "together"
        app.kubernetes.io/instance: "storebench-together-gp3-worker-2"
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      # By a selector and not by nodeName: the scheduler must see the pod, so that a
      # class that binds late (WaitForFirstConsumer) makes its volume there.
      nodeSelector:
        kubernetes.io/hostname: "worker-2"
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # the volume is the group's, so that no root is needed
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # The volume alone, while the others wait for their turn.
      initContainers:
        - name: alone
          image: "storebench:1.0"
          args:
            - check
            - /data
            - "--profile"
            - "raft"
            - "-o"
            - "log"
            - "-o"
            - "brief=/dev/termination-log"
            - "--label"
            - "storage-class=gp3"
            - "--label"
            - "node=worker-2"
            - "--start-at"
            - "2026-03-01T12:01:00Z"
            - "--fail-on"
            - "never"
            - "--duration"
            - "30s"
          env:
            - name: TMPDIR
              value: /tmp
            - name: XDG_STATE_HOME
              value: /tmp
          # The verdict, for: kubectl get pod -o jsonpath='{.status.containerStatuses[0].state.terminated.message}'
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: FallbackToLogsOnError
          # Requests are the limits: the pod is Guaranteed, and nobody else's work on
          # the node spoils the verdict.
          resources:
            requests:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
            limits:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: memory
              mountPath: /dev/shm
            - name: tmp
              mountPath: /tmp
      # At the same time as the others.
      containers:
        - name: together
          image: "storebench:1.0"
          args:
            - check
            - /data
            - "--profile"
            - "raft"
            - "-o"
            - "log"
            - "-o"
            - "brief=/dev/termination-log"
            - "--label"
            - "storage-class=gp3"
            - "--label"
            - "node=worker-2"
            - "--start-at"
            - "2026-03-01T12:02:00Z"
            - "--fail-on"
            - "never"
            - "--duration"
            - "30s"
          env:
            - name: TMPDIR
              value: /tmp
            - name: XDG_STATE_HOME
              value: /tmp
          # The verdict, for: kubectl get pod -o jsonpath='{.status.containerStatuses[0].state.terminated.message}'
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: FallbackToLogsOnError
          # Requests are the limits: the pod is Guaranteed, and nobody else's work on
          # the node spoils the verdict.
          resources:
            requests:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
            limits:
              cpu: "2"
              memory: "4Gi"
              ephemeral-storage: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: memory
              mountPath: /dev/shm
            - name: tmp
              mountPath: /tmp
      volumes:
        # The claim is the pod's: Kubernetes makes it for the pod, and removes both together.
        - name: data
          ephemeral:
            volumeClaimTemplate:
              metadata:
                labels:
                  app.kubernetes.io/name: "storebench"
                  app.kubernetes.io/component: "together"
                  app.kubernetes.io/instance: "storebench-together-gp3-worker-2"
              spec:
                accessModes: ["ReadWriteOnce"]
                storageClassName: "gp3"
                resources:
                  requests:
                    storage: "20Gi"
        # The Raft peers that are not on the volume: in memory, so that what is slow is
        # the volume. It counts for the memory limit.
        - name: memory
          emptyDir:
            medium: Memory
            sizeLimit: "2Gi"
        - name: tmp
          emptyDir:
            sizeLimit: 128Mi
