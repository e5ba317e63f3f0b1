# storage class gp3: storebench, profile raft
apiVersion: batch/v1
kind: Job
metadata:
  name: "storebench-gp3"
  labels:
    app.kubernetes.io/name: "storebench"
    app.kubernetes.io/component: "check"
    app.kubernetes.io/instance: "storebench-gp3"
  annotations:
    storebench/storage-class: "gp3"
spec:
  backoffLimit: 0 # a verdict is not tried again until it pleases
  ttlSecondsAfterFinished: 86400
  activeDeadlineSeconds: 900
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "storebench"
        app.kubernetes.io/component: "check"
        app.kubernetes.io/instance: "storebench-gp3"
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # the volume is the group's, so that no root is needed
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: storebench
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
                  app.kubernetes.io/component: "check"
                  app.kubernetes.io/instance: "storebench-gp3"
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
