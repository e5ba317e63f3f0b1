name: A wrong verdict, or a volume's result
description: Tell us that storebench was wrong, or share how a real volume did. Both improve the thresholds.
labels: [result]
body:
  - type: dropdown
    id: kind
    attributes:
      label: Was the verdict right?
      options:
        - I don't know, and am only sharing the result
        - It was right
        - Too lenient (it passed, but the cluster had problems)
        - Too strict (it failed or warned, but the cluster runs well)
    validations:
      required: true
  - type: textarea
    id: result-file
    attributes:
      label: Result file
      description: |
        Drag the result file here. If you did not save one with `-o result.json`, `storebench report -o result.json` writes your latest run.
        It will be public. It has paths, the names of devices, servers and stream groups, stream settings and your labels, but no messages or credentials.
    validations:
      required: true
  - type: input
    id: volume
    attributes:
      label: Volume and machine
      description: The provider, type, size and provisioned performance, which the result file cannot show.
      placeholder: AWS gp3, 500 GiB, 3000 IOPS, 125 MiB/s, on m7i.large
    validations:
      required: true
  - type: textarea
    id: cluster
    attributes:
      label: How did nats-server do on this volume?
      description: Its version and load, and any ack latencies, timeouts or lost leaders that you saw.
