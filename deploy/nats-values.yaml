# Values for the NATS Helm chart that check each new volume before its server's first start. Set the
# image and your workload flags below:
#
#   helm install nats nats/nats -f values.yaml -f nats-values.yaml
#   kubectl logs nats-0 -c storebench
#
# To use a profile file instead of flags, enable --profile below, and first run:
#
#   kubectl create configmap storebench-profile --from-file=profile.yaml=mine.yaml
#
# On AWS and Azure, also enable --volume-type below. A small volume may have burst credits, and its
# device does not show that, so without the type the check can be INCONCLUSIVE. The classes default and
# managed-csi of AKS are standard-ssd, and managed-csi-premium is premium-ssd. On Azure, also enable
# --instance-type with the size of your nodes. After you change a flag, run helm upgrade and delete
# the waiting pod.
#
# PASS and WARN start the server. After FAIL, INCONCLUSIVE or an error, Kubernetes repeats the check
# until it passes, so a marginal volume can pass eventually: look for restarts of the init container.
#
# nats-server creates the directory jetstream when it starts, and from then on the check is skipped.
# A volume that replaces a lost one is new, and is checked.
#
# Every start still needs the image, so keep it in a registry as reliable as that of nats-server.
# Helm replaces lists: merge podTemplate.patch with your own by hand.
config:
  jetstream:
    enabled: true

podTemplate:
  patch:
    - op: add
      path: /spec/initContainers
      value:
        # This patch replaces the list, so it repeats your own init containers from podTemplate.merge.
        - $tplYamlSpread: '{{ toJson (dig "spec" "initContainers" list .Values.podTemplate.merge) }}'
        - name: storebench
          image: storebench:dev # from make image
          imagePullPolicy: IfNotPresent
          args:
            - check
            - /data
            - --skip-if-exists=/data/jetstream
            - --output=brief=/dev/termination-log
            # - --profile=/etc/storebench/profile.yaml
            # - --rate=5k
            # - --volume-type=gp3
            # - --instance-type=Standard_D4s_v5
          terminationMessagePolicy: FallbackToLogsOnError
          # The server's own, so that the pod's scheduling and QoS class do not change. A default
          # check needs 512Mi. With less than a workload needs, the check refuses to start, and its log
          # states the need: then replace this template with limits that cover it.
          resources:
            $tplYaml: >-
              {{ mergeOverwrite (.Values.container.resources | default dict | deepCopy)
              (.Values.container.merge.resources | default dict) | toJson }}
          securityContext:
            runAsUser: 0 # the chart's default for the server; remove this if you set the pod's user
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
          volumeMounts:
            - name:
                $tplYaml: "{{ .Values.config.jetstream.fileStore.pvc.name }}"
              mountPath: /data
            - { name: storebench-memory, mountPath: /dev/shm }
            - { name: storebench-profile, mountPath: /etc/storebench, readOnly: true }
    - op: add
      path: /spec/volumes/-
      value: { name: storebench-memory, emptyDir: { medium: Memory } }
    # Optional, so that a missing ConfigMap never prevents a restart. It does fail a check that uses it.
    - op: add
      path: /spec/volumes/-
      value: { name: storebench-profile, configMap: { name: storebench-profile, optional: true } }
