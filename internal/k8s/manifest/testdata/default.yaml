apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    storebench/storage-class: gp3
  labels:
    app.kubernetes.io/component: check
    app.kubernetes.io/instance: storebench-gp3
    app.kubernetes.io/name: storebench
  name: storebench-gp3
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 0
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
      labels:
        app.kubernetes.io/component: check
        app.kubernetes.io/instance: storebench-gp3
        app.kubernetes.io/name: storebench
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - check
        - /data
        - --profile
        - raft
        - -o
        - log
        - -o
        - brief=/dev/termination-log
        - --label
        - storage-class=gp3
        env:
        - name: TMPDIR
          value: /tmp
        image: storebench:1.0
        name: storebench
        resources:
          limits:
            cpu: "2"
            ephemeral-storage: 256Mi
            memory: 1Gi
          requests:
            cpu: "1"
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /dev/shm
          name: memory
        - mountPath: /tmp
          name: tmp
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - ephemeral:
          volumeClaimTemplate:
            metadata:
              labels:
                app.kubernetes.io/component: check
                app.kubernetes.io/instance: storebench-gp3
                app.kubernetes.io/name: storebench
            spec:
              accessModes:
              - ReadWriteOnce
              resources:
                requests:
                  storage: 20Gi
              storageClassName: gp3
        name: data
      - emptyDir:
          medium: Memory
        name: memory
      - emptyDir:
          sizeLimit: 128Mi
        name: tmp
  ttlSecondsAfterFinished: 86400
status: {}
