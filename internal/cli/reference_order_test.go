package cli

import "strings"

// orderReference is the section of the reference with the special cases of plan --requirements. Its source has ' for `.
var orderReference = strings.ReplaceAll(`
## The model of an order

These are the special cases of ['plan --requirements'](capacity-planning.md#sizing-a-volume).

**Size.** The order adds the space of Raft logs and of deleted messages. JetStream uses at most 75% of a volume, and the file system
takes 8%. 'check' asks for free space, which does not include those 8%.

- A queue counts with the backlog that its limits allow while its consumers are stopped.
- 'max_bytes' counts in full, even with a smaller '--stored', because a server reserves it.
- A stream or queue without limits has no size, and the order says "your size".
- The report warns if the streams outgrow a [storage limit](definitions.md#storage-limits) of the server or an account.

**IOPS and throughput.**

- Each save of the state of a consumer writes 4 KiB. A replicated consumer with a filter also saves it at each heartbeat while its
  stream gets other messages. The model assumes a heartbeat every 5 s, so 1,000 such consumers need 200 IOPS without any delivery.
- A queue writes and reads its messages only during a backlog. Its throughput allows for that.
- The order keeps the periodic sync of a stream below the 4 s at which 'check' fails, and has a note if 'check' will still warn.
- A short 'sync_interval' can double the writes of a full stream. Each sync compacts its oldest block, if that is half deleted.
- An erasing delete rewrites a block, of 4 MiB on average, unless the store is encrypted.
- With sync always, messages that arrive during an fsync share the next one, so a faster volume gets more I/O. The model assumes
  fsyncs of 2 ms.
- For atomic batches and drained queues, nats-server 2.15.4 needs up to twice as many fsyncs as 2.15.3. Pass your release as
  '--server-version', to 'check' too.

**Cloud volumes.** Each listed volume has at least the required IOPS and throughput. For short peaks it may rely on a burst
credit, which the table then shows. The report recommends the general-purpose SSD of each vendor, if that is fast enough. Some types get
faster only with their size: such a type is left out if it would be over twice as large as another. A vendor without a sufficient
type is left out too.

**Restarts.** The times are the worst case, in which a crash makes a server read its whole store. The model allows 600 MB/s for the
CPUs, or 100 MB/s with encryption, as measured on two of them; 'check' measures yours, and warns above 15 minutes. A threshold on
'crash_recovery', 'startup' or 'warmup_wait' raises the order until the volume meets it. One that no volume can meet is refused
with exit code 2.
`, "'", "`")
