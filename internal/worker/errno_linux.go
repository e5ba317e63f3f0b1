package worker

import "syscall"

// platformVolumeErrnos are the errors of Linux's block layer (blk_errors in block/blk-core.c), and those
// of ext4 and XFS for corruption (EFSCORRUPTED is EUCLEAN, EFSBADCRC is EBADMSG).
var platformVolumeErrnos = []error{
	syscall.ENODATA, syscall.EREMOTEIO, syscall.ENOLINK, syscall.EILSEQ, syscall.EUCLEAN, syscall.EBADMSG,
}
