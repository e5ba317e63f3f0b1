package volumetest

// Stack is a storage system, and the result that storebench check must report for it. A stack
// is real storage software on loopback, which is checked with the privileges and visibility of a Kubernetes pod.
type Stack struct {
	Name string

	// FileSystem and Durability are the expected values in the JSON summary.
	FileSystem string
	Durability string
	// Cause is a word that the summary's cause must contain, unless durability is assumed.
	Cause string

	needs   []program
	version string // shell command that prints the version
	// mount is a shell script that mounts the stack on ./volume, with its data in ./store. Both
	// exist and belong to the pod's user, $uid. "retry COMMAND" waits until a command succeeds.
	mount string
}

// The durability statuses that the stacks cover.
const (
	assumed     = "assumed"
	unsupported = "unsupported"
	notDurable  = "not_durable"
)

// program is an executable and the package that provides it, which is Debian's unless noted.
type program struct{ name, pkg string }

var (
	mkfsExt4   = program{"mkfs.ext4", "e2fsprogs"}
	fusermount = program{"fusermount3", "fuse3"}
	weed       = program{"weed", "seaweedfs (conda-forge)"}
)

// formatExt4 is a shell script that creates an ext4 image in store/image.
const formatExt4 = `
	truncate -s 4G store/image
	mkfs.ext4 -q -E root_owner=$uid:$uid,lazy_itable_init=0 store/image`

// startSeaweedFS is a shell script that starts a SeaweedFS server with a filer and an S3 bucket.
const startSeaweedFS = `
	echo '{"identities": [{"name": "test", "credentials": [{"accessKey": "test", "secretKey": "test"}], "actions": ["Admin"]}]}' >s3.json
	weed server -ip=127.0.0.1 -dir=store -filer -s3 -s3.config=s3.json -volume.max=100 -master.volumeSizeLimitMB=1024 &
	retry sh -c 'ss -Hltn sport 8333 | grep .'
	echo s3.bucket.create -name bucket | weed shell -master=127.0.0.1:9333`

// Stacks lists the stacks. The first is the control, a local file system on a block device.
var Stacks = []Stack{
	{
		Name: "ext4", FileSystem: "ext4", Durability: assumed,
		needs: []program{mkfsExt4}, version: "uname -r",
		// The durability of a loop device is unknown unless the pod can see its backing file.
		mount: formatExt4 + `
			mount -o loop store/image volume
			mkdir -p pod$PWD/store
			mount --bind -o ro store pod$PWD/store`,
	},
	{
		Name: "ext4-nobarrier", FileSystem: "ext4", Durability: notDurable, Cause: "barrier",
		needs: []program{mkfsExt4}, version: "uname -r",
		mount: formatExt4 + `
			mount -o loop,nobarrier store/image volume`,
	},
	{
		Name: "seaweedfs", FileSystem: "fuse.seaweedfs", Durability: notDurable, Cause: "seaweedfs",
		needs: []program{weed, fusermount}, version: "weed version",
		mount: startSeaweedFS + `
			weed mount -filer=127.0.0.1:8888 -filer.path=/volume -dir=volume &`,
	},
	{
		Name: "s3fs", FileSystem: "fuse.s3fs", Durability: notDurable, Cause: "s3fs",
		needs: []program{{"s3fs", "s3fs"}, weed}, version: "s3fs --version",
		mount: startSeaweedFS + `
			export AWSACCESSKEYID=test AWSSECRETACCESSKEY=test
			s3fs bucket volume -o url=http://127.0.0.1:8333,use_path_request_style,allow_other,uid=$uid,gid=$uid`,
	},
	{
		Name: "rclone", FileSystem: "fuse.rclone", Durability: notDurable, Cause: "rclone",
		needs: []program{{"rclone", "rclone"}, fusermount}, version: "rclone version",
		mount: `
			rclone serve webdav store --addr 127.0.0.1:8080 &
			retry sh -c 'ss -Hltn sport 8080 | grep .'
			rclone mount :webdav: volume --webdav-url http://127.0.0.1:8080 --vfs-cache-mode writes --allow-other --uid $uid --gid $uid &`,
	},
	{
		Name: "glusterfs", FileSystem: "fuse.glusterfs", Durability: unsupported, Cause: "glusterfs",
		needs: []program{{"glusterd", "glusterfs-server"}}, version: "glusterfs --version",
		// GlusterFS rejects a brick on 127.0.0.1.
		mount: `
			mount -t tmpfs tmpfs /var/lib/glusterd
			mount -t tmpfs tmpfs /var/log
			mkdir /var/log/glusterfs
			glusterd
			gluster --mode=script volume create test 127.0.1.1:$PWD/store force
			gluster volume start test
			mount -t glusterfs 127.0.1.1:/test $PWD/volume`,
	},
	{
		Name: "sshfs", FileSystem: "fuse.sshfs", Durability: unsupported, Cause: "sshfs",
		needs:   []program{{"sshfs", "sshfs"}, {"socat", "socat"}, {"/usr/lib/openssh/sftp-server", "openssh-sftp-server"}},
		version: "sshfs --version | grep SSHFS",
		mount: `
			socat TCP-LISTEN:2222,bind=127.0.0.1,nodelay,su=$uid EXEC:/usr/lib/openssh/sftp-server,nofork &
			retry sshfs -o directport=2222,allow_other 127.0.0.1:$PWD/store volume`,
	},
	{
		Name: "gocryptfs", FileSystem: "fuse.gocryptfs", Durability: unsupported, Cause: "gocryptfs",
		needs: []program{{"gocryptfs", "gocryptfs"}, fusermount}, version: "gocryptfs -version",
		mount: `
			echo test >password
			gocryptfs -q -init -scryptn 10 -passfile password store
			gocryptfs -q -nosyslog -allow_other -passfile password store volume`,
	},
	{
		Name: "mergerfs", FileSystem: "fuse.mergerfs", Durability: unsupported, Cause: "mergerfs",
		needs: []program{{"mergerfs", "mergerfs"}}, version: "mergerfs --version",
		mount: `
			mergerfs -o allow_other,use_ino,minfreespace=1M,fsname=pool $PWD/store volume`,
	},
}
