#include "config.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster-agent/raft/log_witness.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/lease_guard.h"
#include "lib/guid.h"

#define AT_INDEX  8
#define AT_COMMIT 16
#define AT_BOOT   24
#define FILE_SIZE 32

uint64_t
log_witness_boot(void)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	char text[GUID_TEXT_LEN];
	struct guid id;
	size_t n;

	if (file == NULL)
		return 0;
	n = fread(text, 1, sizeof(text), file);
	fclose(file);
	return guid_parse(&id, slice(text, n)) ? be_get64(id.b) : 0;
}

struct log_witness
log_witness_read(const char *folder)
{
	char *path = xasprintf("%s/" DATA_RAFT_WITNESS, folder);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct log_witness w = {0};
	unsigned char raw[FILE_SIZE];

	free(path);
	if (fd < 0)
		return w;
	if (pread(fd, raw, sizeof(raw), 0) == FILE_SIZE)
		w = (struct log_witness){be_get64(raw),
		    be_get64(raw + AT_INDEX), be_get64(raw + AT_COMMIT),
		    be_get64(raw + AT_BOOT)};
	close(fd);
	return w;
}

uint64_t
log_witness_last_in_doubt(const char *folder, struct log_witness end)
{
	const struct log_witness w = log_witness_read(folder);
	const bool is_intact =
	    w.index == end.index && w.digest == end.digest &&
	    (w.boot == end.boot || w.boot == LOG_WITNESS_FINAL);

	return is_intact ? MIN(w.commit, end.index) : end.index;
}

void
log_witness_write(int fd, struct log_witness w)
{
	unsigned char raw[FILE_SIZE];

	be_put64(raw, w.digest);
	be_put64(raw + AT_INDEX, w.index);
	be_put64(raw + AT_COMMIT, w.commit);
	be_put64(raw + AT_BOOT, w.boot);
	lease_check();
	if (fd >= 0 && pwrite(fd, raw, sizeof(raw), 0) != FILE_SIZE)
		return; /* the next start assumes a power failure */
}
