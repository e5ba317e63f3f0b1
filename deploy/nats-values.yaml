# Values for the NATS Helm chart that check each volume before its server's first start. Set the
# image and your workload flags below, and install with --wait:
#
#   helm install nats nats/nats -f values.yaml -f nats-values.yaml --wait --timeout 10m
#   kubectl logs nats-0 -c storebench
#
# PASS and WARN start the server. After FAIL, INCONCLUSIVE or an error, Kubernetes repeats the check
# until it passes, so a marginal volume can pass eventually: look for restarts of the init container.
#
# The check is skipped if the volume has a jetstream directory, which nats-server creates when it
# starts, or once Helm has seen every server ready. So a volume that replaces a lost one, or that
# is added later, is not checked. Without --wait, Helm does not wait and no volume is checked.
#
# Every start still needs the image, so keep it in a registry as reliable as that of nats-server.
# Helm replaces lists: merge podTemplate.patch and extraResources with your own by hand.
config:
  jetstream:
    enabled: true

podTemplate:
  patch:
    - op: add
      path: /spec/initContainers
      value:
        - name: storebench
          image: storebench:dev # from make image
          imagePullPolicy: IfNotPresent
          args:
            - check
            - /data
            - --skip-if-exists=/release/installed # first, so that later starts do not touch the volume
            - --skip-if-exists=/data/jetstream
            - --output=brief=/dev/termination-log
            # - --rate=5k
          terminationMessagePolicy: FallbackToLogsOnError
          # The server's own, so that the pod's scheduling and QoS class do not change. A default
          # check needs 896Mi.
          resources:
            $tplYaml: "{{ toJson .Values.container.resources }}"
          securityContext:
            runAsUser: 0 # the chart's default for the server; remove this if you set the pod's user
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
          volumeMounts:
            - name:
                $tplYaml: "{{ .Values.config.jetstream.fileStore.pvc.name }}"
              mountPath: /data
            - { name: storebench-release, mountPath: /release }
            - { name: storebench-memory, mountPath: /dev/shm }
    - op: add
      path: /spec/volumes/-
      value: { name: storebench-memory, emptyDir: { medium: Memory } }
    - op: add
      path: /spec/volumes/-
      value:
        name: storebench-release
        configMap:
          name: &release
            $tplYaml: '{{ include "nats.fullname" $ }}-storebench'
          optional: true

extraResources:
  # Creates /release/installed once every server is ready.
  - apiVersion: v1
    kind: ConfigMap
    metadata:
      name: *release
      annotations: { helm.sh/hook: "post-install,post-upgrade" }
    data: { installed: "" }
  # Removes that of an earlier release with the same name, since helm uninstall leaves hooks behind.
  - apiVersion: v1
    kind: ConfigMap
    metadata:
      name: *release
      annotations: { helm.sh/hook: pre-install }
