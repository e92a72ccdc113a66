#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/mount.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"

#define RENEW_MS  500
#define EXPIRY_MS 10000
#define LOOK_MS   100

/* Of two that write at once, one sees the other's record within this time. */
#define SETTLE_MS (RENEW_MS * 5 / 2)

/* A record is a line of one length: the machine, and a number or RELEASED. */
#define MACHINE_BYTES 63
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

	if (mount_find(&m, dir) && mount_is_remote(&m) &&
	    (file = fopen("/proc/sys/kernel/random/boot_id", "re")) != NULL) {
		if (fscanf(file, "%36s", boot) == 1)
			snprintf(machine, MACHINE_BYTES + 1, "%-36s/%-26.*s",
			    boot, (int)MIN(m.device.n, 26), m.device.p);
		fclose(file);
	}
	mount_fini(&m);
	return *boot != '\0';
}

/* Only a new open(2) is sure to see what another machine wrote.  "": none. */
static struct record
read_record(const char *dir)
{
	const int fd = files_open(dir, DATA_LEASE);
	struct record r = {""};

	if (fd < 0)
		return r;
	if (pread(fd, r.text, sizeof(r.text) - 1, 0) != sizeof(r.text) - 1)
		*r.text = '\0';
	close(fd);
	return r;
}

/* In place, so that it needs no room on a full disk. */
static void
write_record(const char *dir, const char *machine, const char *state)
{
	const int fd = files_open(dir, DATA_LEASE);
	struct record r;

	if (fd < 0)
		return;
	snprintf(r.text, sizeof(r.text), "%.63s %-16.16s\n", machine, state);
	if (pwrite(fd, r.text, sizeof(r.text) - 1, 0) > 0)
		fdatasync(fd);
	close(fd);
}

static void
renew(const char *dir, const char *machine)
{
	char number[17];

	snprintf(number, sizeof(number), "%" PRIx64, (uint64_t)clock_mono_ms());
	write_record(dir, machine, number);
}

static bool
is_foreign(const char *dir, const char *machine)
{
	const struct record r = read_record(dir);

	return *r.text != '\0' && memcmp(r.text, machine, MACHINE_BYTES) != 0;
}

/* False: its holder has renewed it. */
static bool
await_expiry(const char *dir, const struct record *first)
{
	const int64_t deadline = clock_mono_ms() + EXPIRY_MS;
	struct record now = *first;

	while (strstr(now.text, RELEASED) == NULL) {
		if (*now.text != '\0' && strcmp(now.text, first->text) != 0)
			return false;
		if (clock_mono_ms() >= deadline)
			break;
		clock_sleep_ms(LOOK_MS);
		now = read_record(dir);
	}
	return true;
}

static bool
acquire(const char *dir, const char *machine)
{
	const struct record first = read_record(dir);

	if (memcmp(first.text, machine, MACHINE_BYTES) == 0)
		return true;
	if (*first.text != '\0' && !await_expiry(dir, &first))
		return false;
	renew(dir, machine);
	clock_sleep_ms(SETTLE_MS);
	return !is_foreign(dir, machine);
}

bool
lease_acquire(const char *dir)
{
	char machine[MACHINE_BYTES + 1];

	return !name_machine(machine, dir) || acquire(dir, machine);
}

/* Even an orderly stop would write to the other's store. */
static void *
keep_renewing(void *arg)
{
	struct lease *l = arg;

	do {
		if (is_foreign(l->dir, l->machine)) {
			log_error("lease",
			    "another machine has taken over %s; stopping",
			    l->dir);
			_exit(EX_TEMPFAIL);
		}
		renew(l->dir, l->machine);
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
		if (!is_foreign(l->dir, l->machine))
			write_record(l->dir, l->machine, RELEASED);
	}
	free(l->dir);
	free(l);
	*lp = NULL;
}
