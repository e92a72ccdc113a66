#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "store/connectors/reached.h"
#include "store/process/wakeup.h"

/*
 * The lock on the first byte keeps other writers out.  Readers test the second
 * byte, which is locked only once the last process's position is gone.
 */
enum { OWNED_BYTE, SHOWN_BYTE };

#define READ_TRIES 3
#define NO_RUN     (-1)

/* A read may see half of a write, which check reveals. */
struct reached_record {
	int64_t run, position, check;
};

/* Of the process that publishes.  Without it, readers only notice later. */
static struct wakeup *readers;
static char own_stream[CONNECTOR_NAME_SIZE];

struct slice
reached_wakes(char name[CONNECTOR_NAME_SIZE], struct slice id)
{
	snprintf(name, CONNECTOR_NAME_SIZE, CONNECTOR_PROGRESS "%.*s",
	    (int)id.n, id.p);
	return slice_str(name);
}

static bool
write_record(int fd, int64_t run, int64_t position)
{
	const struct reached_record r = {run, position, run ^ position};

	lease_check();
	return pwrite(fd, &r, sizeof(r), 0) == sizeof(r);
}

int
reached_open(const char *folder, const char *id)
{
	struct flock owned = files_range(F_WRLCK, OWNED_BYTE, 1),
		     shown = files_range(F_WRLCK, SHOWN_BYTE, 1);
	char *dir = xasprintf("%s/" DATA_REACHED_FOLDER, folder);
	int error = files_make_dir(dir), fd = -1;

	if (error == 0 && ((fd = files_open(dir, id)) < 0 ||
			      fcntl(fd, F_OFD_SETLK, &owned) != 0 ||
			      !write_record(fd, NO_RUN, 0) ||
			      fcntl(fd, F_OFD_SETLK, &shown) != 0))
		error = errno;
	free(dir);
	reached_wakes(own_stream, slice_str(id));
	if (readers == NULL)
		wakeup_open(&readers, folder);
	if (error == 0)
		return fd;
	if (fd >= 0)
		close(fd);
	errno = error;
	return -1;
}

/* After a failed write, readers must not go on trusting an older position. */
void
reached_publish(int fd, int64_t run, int64_t position)
{
	struct flock hidden = files_range(F_UNLCK, SHOWN_BYTE, 1);

	if (fd >= 0 && !write_record(fd, run, position))
		fcntl(fd, F_OFD_SETLK, &hidden);
	if (readers != NULL)
		wakeup_nudge(readers, slice_str(own_stream));
}

static bool
read_record(int fd, struct reached_record *r)
{
	struct flock shown = files_range(F_RDLCK, SHOWN_BYTE, 1);
	int tries;

	if (fcntl(fd, F_OFD_GETLK, &shown) != 0 || shown.l_type == F_UNLCK)
		return false;
	for (tries = 0; tries < READ_TRIES; tries++)
		if (pread(fd, r, sizeof(*r), 0) == sizeof(*r) &&
		    r->check == (r->run ^ r->position))
			return true;
	return false;
}

bool
reached_read(const char *folder, const char *id, int64_t run, int64_t *position)
{
	char *path = xasprintf("%s/" DATA_REACHED_FOLDER "/%s", folder, id);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct reached_record r;
	bool is_known;

	free(path);
	if (fd < 0)
		return false;
	if ((is_known = read_record(fd, &r) && r.run == run))
		*position = r.position;
	close(fd);
	return is_known;
}
