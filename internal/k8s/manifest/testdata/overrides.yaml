apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    storebench/storage-class: gp3
  labels:
    app.kubernetes.io/component: check
    app.kubernetes.io/instance: storebench-5f1c20ab-gp3-worker-1
    app.kubernetes.io/name: storebench
    storebench/run: 5f1c20ab
  name: storebench-5f1c20ab-gp3-worker-1
  namespace: checks
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 0
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
        sidecar.istio.io/inject: "false"
      labels:
        app.kubernetes.io/component: check
        app.kubernetes.io/instance: storebench-5f1c20ab-gp3-worker-1
        app.kubernetes.io/name: storebench
        storebench/run: 5f1c20ab
        team: nats
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: disk
                operator: Exists
              matchFields:
              - key: metadata.name
                operator: In
                values:
                - worker-1
            - matchExpressions:
              - key: nvme
                operator: Exists
              matchFields:
              - key: metadata.name
                operator: In
                values:
                - worker-1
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
        - --label
        - node=worker-1
        - --threshold
        - block-write{mode=open} p99 < 5ms
        env:
        - name: TMPDIR
          value: /tmp
        image: storebench:1.0
        name: storebench
        resources:
          limits:
            cpu: "1"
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
      imagePullSecrets:
      - name: registry
      nodeSelector:
        pool: nats
      priorityClassName: high
      restartPolicy: Never
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: nats
      tolerations:
      - effect: NoSchedule
        key: dedicated
        value: nats
      volumes:
      - ephemeral:
          volumeClaimTemplate:
            metadata:
              labels:
                app.kubernetes.io/component: check
                app.kubernetes.io/instance: storebench-5f1c20ab-gp3-worker-1
                app.kubernetes.io/name: storebench
                storebench/run: 5f1c20ab
            spec:
              accessModes:
              - ReadWriteMany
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
