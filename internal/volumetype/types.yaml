# What vendors publish of their volumes. One entry is one type as it is sold; where operations and
# bytes a second are bought apart from the size, "-provisioned" is the most that can be bought.
#
# steps    the first one whose "to" is at least the volume's size applies
# base, per-gib, per-tib, per-operation
#          the limit is their sum, by GiB or TiB of the volume or by its operations a second,
#          at least "least" and at most "most"
# burst    the limit while there is credit, a sum of the same kind
# credit   operations or bytes beyond the limit that a full bucket holds; it refills at the limit
# lasts    the same as a time: how long a full bucket carries the burst
# operation
#          a larger request counts as several of this size
# dated    the day, month or year of the text; of the look at it where it carries no date

- name: gp2
  title: AWS EBS gp2
  from: 1GiB
  operation: 256KiB
  sources:
    - {url: https://github.com/awsdocs/amazon-ec2-user-guide/blob/0147f878dcbad26b1151a12701a773743f0cd496/doc_source/general-purpose.md, dated: "2023"}
    - {url: https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_CreateVolume.html, dated: 2026-12-23}
  steps: # a byte costs the credit of its operation, so 5.4 million of 256 KiB are 1,350,000 MiB
    - to: 170GiB
      operations: {per-gib: 3, least: 100, burst: {base: 3000}, credit: {base: 5400000}}
      bytes: {per-operation: 256KiB, most: 128MiB, burst: {base: 128MiB}, credit: {base: 1350000MiB}}
    - to: 16TiB
      operations: {per-gib: 3, most: 16000, burst: {base: 3000}, credit: {base: 5400000}}
      bytes: {per-operation: 256KiB, most: 250MiB, burst: {base: 250MiB}, credit: {base: 1350000MiB}}

- name: gp3
  title: AWS EBS gp3, baseline
  from: 1GiB
  operation: 256KiB
  sources: &gp3
    - {url: https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_CreateVolume.html, dated: 2026-12-23}
    - {url: https://github.com/awsdocs/amazon-ec2-user-guide/blob/0147f878dcbad26b1151a12701a773743f0cd496/doc_source/general-purpose.md, dated: "2023"}
  steps:
    - {to: 64TiB, operations: {base: 3000}, bytes: {base: 125MiB}}

- name: gp3-provisioned
  title: AWS EBS gp3, provisioned
  provisioned: true
  from: 1GiB
  operation: 256KiB
  sources: *gp3
  steps:
    - to: 64TiB
      operations: {per-gib: 500, least: 3000, most: 80000}
      bytes: {per-operation: 256KiB, most: 2000MiB}

- name: io2
  title: AWS EBS io2 Block Express, provisioned
  provisioned: true
  from: 4GiB
  operation: 256KiB
  sources:
    - {url: https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_CreateVolume.html, dated: 2026-12-23}
    - {url: https://github.com/awsdocs/amazon-ec2-user-guide/blob/0147f878dcbad26b1151a12701a773743f0cd496/doc_source/provisioned-iops.md, dated: "2023"}
  steps:
    - to: 64TiB
      operations: {per-gib: 1000, most: 256000}
      bytes: {per-operation: 0.256MiB, most: 4000MiB}

- name: st1
  title: AWS EBS st1
  note: A request that is alone counts as 1 MiB, however small; sequential ones are merged.
  no-model: AWS merges small sequential requests into one of 1 MiB, which the simulated disk does not
  from: 125GiB
  operation: 1MiB
  sources: &hdd
    - {url: https://github.com/awsdocs/amazon-ec2-user-guide/blob/0147f878dcbad26b1151a12701a773743f0cd496/doc_source/hdd-vols.md, dated: "2023"}
  steps: # published as bytes; the operations are those of 1 MiB
    - to: 16TiB
      operations: {per-tib: 40, most: 500, burst: {per-tib: 250, most: 500}, credit: {per-gib: 1024}}
      bytes: {per-tib: 40MiB, most: 500MiB, burst: {per-tib: 250MiB, most: 500MiB}, credit: {per-gib: 1GiB}}

- name: sc1
  title: AWS EBS sc1
  note: A request that is alone counts as 1 MiB, however small; sequential ones are merged.
  no-model: AWS merges small sequential requests into one of 1 MiB, which the simulated disk does not
  from: 125GiB
  operation: 1MiB
  sources: *hdd
  steps:
    - to: 16TiB
      operations: {per-tib: 12, burst: {per-tib: 80, most: 250}, credit: {per-gib: 1024}}
      bytes: {per-tib: 12MiB, burst: {per-tib: 80MiB, most: 250MiB}, credit: {per-gib: 1GiB}}

- name: pd-standard
  title: Google Cloud pd-standard
  note: &vm The limits are those of all disks of this type on one VM, and a small VM has lower ones.
  from: 10GiB
  sources: &pd
    - {url: https://github.com/GoogleCloudPlatform/gcpdiag/blob/9f84bc0ab7fdc376a57fc8d6082317d064bdf1ec/gcpdiag/runbook/gce/disk_performance_benchmark/limits_per_gb.json, dated: "2024"}
    - {url: https://github.com/GoogleCloudPlatform/gcpdiag/blob/9f84bc0ab7fdc376a57fc8d6082317d064bdf1ec/gcpdiag/runbook/gce/disk_performance_benchmark/n-family.json, dated: "2024"}
  steps:
    - to: 64TiB
      reads: {per-gib: 0.75, least: 75, most: 7500}
      writes: {per-gib: 1.5, least: 150, most: 15000}
      bytes: {per-gib: 0.12MiB, least: 12MiB, most: 400MiB}

- name: pd-balanced
  title: Google Cloud pd-balanced
  note: *vm
  from: 10GiB
  sources: *pd
  steps:
    - to: 64TiB
      operations: {base: 3000, per-gib: 6, most: 80000}
      bytes: {base: 140MiB, per-gib: 0.28MiB, most: 1200MiB}

- name: pd-ssd
  title: Google Cloud pd-ssd
  note: *vm
  from: 10GiB
  sources: *pd
  steps:
    - to: 64TiB
      operations: {base: 6000, per-gib: 30, most: 100000}
      bytes: {base: 240MiB, per-gib: 0.48MiB, most: 1200MiB}

- name: standard-hdd
  title: Azure Standard HDD
  from: 1GiB
  sources: &azure
    - {url: https://learn.microsoft.com/azure/virtual-machines/disks-types, dated: 2026-09-15}
  steps:
    - {name: S4, to: 32GiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S6, to: 64GiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S10, to: 128GiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S15, to: 256GiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S20, to: 512GiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S30, to: 1TiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S40, to: 2TiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S50, to: 4TiB, operations: {base: 500}, bytes: {base: 60MB}}
    - {name: S60, to: 8TiB, operations: {base: 1300}, bytes: {base: 300MB}}
    - {name: S70, to: 16TiB, operations: {base: 2000}, bytes: {base: 500MB}}
    - {name: S80, to: 32767GiB, operations: {base: 2000}, bytes: {base: 500MB}}

- name: standard-ssd
  title: Azure Standard SSD
  from: 1GiB
  operation: 256KiB
  sources: *azure
  steps:
    - {name: E1, to: 4GiB, operations: &e {base: 500, burst: {base: 600}, lasts: 30m}, bytes: &e-bytes {base: 100MB, burst: {base: 150MB}, lasts: 30m}}
    - {name: E2, to: 8GiB, operations: *e, bytes: *e-bytes}
    - {name: E3, to: 16GiB, operations: *e, bytes: *e-bytes}
    - {name: E4, to: 32GiB, operations: *e, bytes: *e-bytes}
    - {name: E6, to: 64GiB, operations: *e, bytes: *e-bytes}
    - {name: E10, to: 128GiB, operations: *e, bytes: *e-bytes}
    - {name: E15, to: 256GiB, operations: *e, bytes: *e-bytes}
    - {name: E20, to: 512GiB, operations: *e, bytes: *e-bytes}
    - {name: E30, to: 1TiB, operations: {base: 500, burst: {base: 1000}, lasts: 30m}, bytes: {base: 100MB, burst: {base: 250MB}, lasts: 30m}}
    - {name: E40, to: 2TiB, operations: {base: 500}, bytes: {base: 100MB}}
    - {name: E50, to: 4TiB, operations: {base: 500}, bytes: {base: 100MB}}
    - {name: E60, to: 8TiB, operations: {base: 2000}, bytes: {base: 400MB}}
    - {name: E70, to: 16TiB, operations: {base: 4000}, bytes: {base: 600MB}}
    - {name: E80, to: 32767GiB, operations: {base: 6000}, bytes: {base: 750MB}}

- name: premium-ssd
  title: Azure Premium SSD
  note: Bursts that are paid on demand, from 1 TiB on, are left out.
  from: 1GiB
  operation: 256KiB
  sources: *azure
  steps:
    - {name: P1, to: 4GiB, operations: &p1 {base: 120, burst: {base: 3500}, lasts: 30m}, bytes: &p1-bytes {base: 25MB, burst: {base: 170MB}, lasts: 30m}}
    - {name: P2, to: 8GiB, operations: *p1, bytes: *p1-bytes}
    - {name: P3, to: 16GiB, operations: *p1, bytes: *p1-bytes}
    - {name: P4, to: 32GiB, operations: *p1, bytes: *p1-bytes}
    - {name: P6, to: 64GiB, operations: {base: 240, burst: {base: 3500}, lasts: 30m}, bytes: {base: 50MB, burst: {base: 170MB}, lasts: 30m}}
    - {name: P10, to: 128GiB, operations: {base: 500, burst: {base: 3500}, lasts: 30m}, bytes: {base: 100MB, burst: {base: 170MB}, lasts: 30m}}
    - {name: P15, to: 256GiB, operations: {base: 1100, burst: {base: 3500}, lasts: 30m}, bytes: {base: 125MB, burst: {base: 170MB}, lasts: 30m}}
    - {name: P20, to: 512GiB, operations: {base: 2300, burst: {base: 3500}, lasts: 30m}, bytes: {base: 150MB, burst: {base: 170MB}, lasts: 30m}}
    - {name: P30, to: 1TiB, operations: {base: 5000}, bytes: {base: 200MB}}
    - {name: P40, to: 2TiB, operations: {base: 7500}, bytes: {base: 250MB}}
    - {name: P50, to: 4TiB, operations: {base: 7500}, bytes: {base: 250MB}}
    - {name: P60, to: 8TiB, operations: {base: 16000}, bytes: {base: 500MB}}
    - {name: P70, to: 16TiB, operations: {base: 18000}, bytes: {base: 750MB}}
    - {name: P80, to: 32767GiB, operations: {base: 20000}, bytes: {base: 900MB}}

- name: premium-ssd-v2
  title: Azure Premium SSD v2, baseline
  from: 1GiB
  sources: *azure
  steps:
    - {to: 64TiB, operations: {base: 3000}, bytes: {base: 125MB}}

- name: premium-ssd-v2-provisioned
  title: Azure Premium SSD v2, provisioned
  provisioned: true
  from: 1GiB
  sources: *azure
  steps:
    - to: 64TiB
      operations: {per-gib: 500, least: 3000, most: 80000}
      bytes: {per-operation: 0.25MB, most: 2000MB}

- name: ultra-disk
  title: Azure Ultra Disk, provisioned
  provisioned: true
  from: 4GiB
  sources: *azure
  steps:
    - to: 64TiB
      operations: {per-gib: 1000, most: 400000}
      bytes: {per-operation: 0.25MB, most: 10000MB}

- name: digitalocean
  title: DigitalOcean Volumes
  note: Optimized Droplets get 7,500 operations and 300 MB a second. Bursts of a minute are left out.
  from: 1GiB
  sources:
    - {url: https://blog.digitalocean.com/block-storage-volume-performance-burst/, dated: "2018"}
  steps:
    - {to: 16TiB, operations: {base: 5000}, bytes: {base: 200MB}}
