#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/lease_guard.h"
#include "lib/files/mount.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"

#define RENEW_MS  500
#define EXPIRY_MS 10000
#define LOOK_MS   100

/* Of two that write at once, one sees the other's record within this time. */
#define SETTLE_MS (RENEW_MS * 5 / 2)
static_assert(SETTLE_MS > 2 * LEASE_TRUST_MS, "the last holder has stopped");

#define DRAFT DATA_LEASE ".new"

/* A record is a line of one length: the machine, and a number or RELEASED. */
#define MACHINE_BYTES LEASE_MACHINE_BYTES
#define RELEASED      "released"

struct record {
	char text[MACHINE_BYTES + sizeof(" 0123456789abcdef\n")];
};

struct lease {
	char *dir;
	char machine[MACHINE_BYTES + 1];
	pid_t holder;
	struct loop loop;
};

/*
 * A "machine" is whatever shares local locks: one mount in one boot of a
 * kernel.  False: the folder needs no lease.
 */
static bool
name_machine(char machine[MACHINE_BYTES + 1], const char *dir)
{
	char boot[37] = "";
	struct mount m;
	FILE *file;

	if (mount_find(&m, dir) && mount_may_be_shared(&m) &&
	    (file = fopen("/proc/sys/kernel/random/boot_id", "re")) != NULL) {
		if (fscanf(file, "%36s", boot) == 1)
			snprintf(machine, MACHINE_BYTES + 1, "%-36s/%-26.*s",
			    boot, (int)MIN(m.device.n, 26), m.device.p);
		fclose(file);
	}
	mount_fini(&m);
	return *boot != '\0';
}

/* "": none. */
static struct record
record_in(int fd)
{
	struct record r = {""};

	if (TEMP_FAILURE_RETRY(pread(fd, r.text, sizeof(r.text) - 1, 0)) !=
	    sizeof(r.text) - 1)
		*r.text = '\0';
	return r;
}

/* Only a new open(2) is sure to see what another machine wrote. */
static struct record
read_record(const char *dir)
{
	char *path = xasprintf("%s/" DATA_LEASE, dir);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct record r = {""};

	free(path);
	if (fd >= 0) {
		r = record_in(fd);
		close(fd);
	}
	return r;
}

static bool
is_foreign(struct record r, const char *machine)
{
	return *r.text != '\0' && memcmp(r.text, machine, MACHINE_BYTES) != 0;
}

static bool
is_held_by_another(struct record r, const char *machine)
{
	return is_foreign(r, machine) && strstr(r.text, RELEASED) == NULL;
}

/* state NULL: a number that differs from the last. */
static bool
write_record(int fd, const char *machine, const char *state)
{
	struct record r;
	char number[17];

	snprintf(number, sizeof(number), "%" PRIx64, (uint64_t)clock_mono_ms());
	snprintf(r.text, sizeof(r.text), "%.63s %-16.16s\n", machine,
	    state != NULL ? state : number);
	return pwrite(fd, r.text, sizeof(r.text) - 1, 0) > 0 &&
	       fdatasync(fd) == 0;
}

/*
 * In place, so that it needs no room on a full disk.  After a freeze between
 * the read and the write, the descriptor is not of the successor's file.
 */
static void
update_own(const char *dir, const char *machine, const char *state)
{
	const int fd = files_open(dir, DATA_LEASE);

	if (fd < 0)
		return;
	if (!is_foreign(record_in(fd), machine))
		write_record(fd, machine, state);
	close(fd);
}

static bool
write_file(const char *dir, const char *name, const char *machine)
{
	const int fd = files_open(dir, name);
	const bool is_written = fd >= 0 && write_record(fd, machine, NULL);

	if (fd >= 0)
		close(fd);
	return is_written;
}

/* From a holder that may only be frozen: in a new file, if there is room. */
static void
seize(const char *dir, const char *machine)
{
	char *draft = xasprintf("%s/" DRAFT, dir);
	char *path = xasprintf("%s/" DATA_LEASE, dir);

	write_file(dir, LEASE_SEIZED, machine);
	if (!write_file(dir, DRAFT, machine) ||
	    disposal_replace(draft, path, PERMIT_NONE) != 0) {
		files_remove(dir, DRAFT);
		write_file(dir, DATA_LEASE, machine);
	}
	free(path);
	free(draft);
}

enum holder { HOLDER_GONE, HOLDER_ALIVE, HOLDER_SILENT };

static enum holder
watch_holder(const char *dir, const struct record *first, int64_t ms)
{
	const int64_t deadline = clock_mono_ms() + ms;
	struct record now = *first;
	bool is_last = false;

	if (*first->text == '\0')
		return HOLDER_GONE;
	while (strstr(now.text, RELEASED) == NULL) {
		if (*now.text != '\0' && strcmp(now.text, first->text) != 0)
			return HOLDER_ALIVE;
		if (is_last)
			return HOLDER_SILENT;
		clock_sleep_ms(LOOK_MS);
		is_last = clock_mono_ms() >= deadline;
		now = read_record(dir);
	}
	return HOLDER_GONE;
}

static bool
acquire(const char *dir, const char *machine)
{
	const struct record first = read_record(dir);
	enum holder holder;

	if (is_held_by_another(first, machine))
		log_warn("lease",
		    "%s was not released by another machine, an earlier boot "
		    "or another mount; waiting up to %d s to see whether its "
		    "node still runs",
		    dir, EXPIRY_MS / 1000);
	if (memcmp(first.text, machine, MACHINE_BYTES) != 0) {
		holder = watch_holder(dir, &first, EXPIRY_MS);
		if (holder == HOLDER_ALIVE)
			return false;
		if (holder == HOLDER_SILENT)
			seize(dir, machine);
		else
			write_file(dir, DATA_LEASE, machine);
		clock_sleep_ms(SETTLE_MS);
		if (is_foreign(read_record(dir), machine))
			return false;
	}
	lease_guard_begin(dir, machine);
	return true;
}

static bool
has_agent(const char *dir)
{
	char *path = xasprintf("%s/" DATA_AGENT_LOCK, dir);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct flock l = files_range(F_RDLCK, 0, 0);
	const bool has =
	    fd >= 0 && fcntl(fd, F_OFD_GETLK, &l) == 0 && l.l_type != F_UNLCK;

	if (fd >= 0)
		close(fd);
	free(path);
	return has;
}

/* What lease_acquire() wrote. */
static struct {
	char *dir;
	struct record record;
	pid_t pid;
} acquired;

/* For atexit(3).  Whoever has held the lease since has changed the record. */
static void
release_unused(void)
{
	const struct record now = read_record(acquired.dir);

	if (acquired.pid == getpid() &&
	    strcmp(now.text, acquired.record.text) == 0 &&
	    !has_agent(acquired.dir))
		update_own(acquired.dir, now.text, RELEASED);
}

/*
 * A frozen agent whose lock shows here either keeps us out anyway, or is this
 * machine's and was replaced: it must not wake to find the lease its own again.
 */
bool
lease_acquire(const char *dir)
{
	char machine[MACHINE_BYTES + 1];
	struct record before, after;

	if (!name_machine(machine, dir))
		return true;
	before = read_record(dir);
	if ((is_foreign(before, machine) && has_agent(dir)) ||
	    !acquire(dir, machine))
		return false;
	after = read_record(dir);
	if (memcmp(before.text, machine, MACHINE_BYTES) != 0 &&
	    memcmp(after.text, machine, MACHINE_BYTES) == 0) {
		acquired.dir = xstrdup(dir);
		acquired.record = after;
		acquired.pid = getpid();
		atexit(release_unused);
	}
	return true;
}

void
lease_join(const char *dir)
{
	char machine[MACHINE_BYTES + 1];

	if (!lease_is_guarded() && name_machine(machine, dir))
		lease_guard_begin(dir, machine);
	lease_confirm();
}

bool
lease_is_held_elsewhere(const char *dir)
{
	const struct record first = read_record(dir);
	char machine[MACHINE_BYTES + 1];

	return *first.text != '\0' && name_machine(machine, dir) &&
	       is_foreign(first, machine) &&
	       ((is_held_by_another(first, machine) && has_agent(dir)) ||
		   watch_holder(dir, &first, 4 * RENEW_MS) == HOLDER_ALIVE);
}

bool
lease_needs_takeover(const char *dir)
{
	char machine[MACHINE_BYTES + 1];

	return name_machine(machine, dir) &&
	       is_held_by_another(read_record(dir), machine);
}

static void *
keep_renewing(void *arg)
{
	struct lease *l = arg;

	do {
		lease_confirm();
		update_own(l->dir, l->machine, NULL);
	} while (loop_sleep(&l->loop, RENEW_MS));
	return NULL;
}

enum err
lease_hold(struct lease **out, const char *dir)
{
	struct lease found = {.holder = getpid()}, *l;

	*out = NULL;
	if (!name_machine(found.machine, dir))
		return ERR_OK;
	if (!acquire(dir, found.machine))
		return ERR_TAKEN;
	l = xcalloc(1, sizeof(*l));
	*l = found;
	l->dir = xstrdup(dir);
	if ((errno = loop_begin(&l->loop, keep_renewing, l, "lease")) == 0) {
		*out = l;
		return ERR_OK;
	}
	free(l->dir);
	free(l);
	return ERR_IO;
}

void
lease_release(struct lease **lp)
{
	struct lease *l = *lp;

	if (l == NULL)
		return;
	if (l->holder == getpid()) {
		loop_stop(&l->loop);
		update_own(l->dir, l->machine, RELEASED);
	}
	free(l->dir);
	free(l);
	*lp = NULL;
}
