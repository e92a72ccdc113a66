#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"

/* A freeze outdates a look, but a slow server would outdate every one. */
#define MAX_LOOKS 3

struct guard {
	char *path;
	char machine[LEASE_MACHINE_BYTES];
	_Atomic int64_t trusted_until; /* by a clock that counts a suspension */
};

static struct guard *_Atomic present;
static void (*on_loss)(void *);
static void *on_loss_arg;

void
lease_guard_begin(const char *dir, const char *machine)
{
	struct guard *g = xcalloc(1, sizeof(*g)), *none = NULL;
	char *real = realpath(dir, NULL);

	g->path = xasprintf("%s/" DATA_LEASE, real != NULL ? real : dir);
	free(real);
	memcpy(g->machine, machine, sizeof(g->machine));
	if (atomic_compare_exchange_strong(&present, &none, g))
		return;
	free(g->path);
	free(g);
}

bool
lease_is_guarded(void)
{
	return atomic_load(&present) != NULL;
}

void
lease_guard_on_loss(void (*f)(void *), void *arg)
{
	on_loss = f;
	on_loss_arg = arg;
}

static bool
is_lost(const struct guard *g)
{
	const int fd =
	    (int)TEMP_FAILURE_RETRY(open(g->path, O_RDONLY | O_CLOEXEC));
	char machine[LEASE_MACHINE_BYTES];
	ssize_t n;

	if (fd < 0)
		return false;
	n = TEMP_FAILURE_RETRY(pread(fd, machine, sizeof(machine), 0));
	close(fd);
	return n == sizeof(machine) &&
	       memcmp(machine, g->machine, sizeof(machine)) != 0;
}

/* Even an orderly stop would write to the other's store. */
static void
give_way(const struct guard *g)
{
	if (on_loss != NULL)
		on_loss(on_loss_arg);
	log_error(
	    "lease", "another machine has taken over %s; stopping", g->path);
	_exit(EX_TEMPFAIL);
}

void
lease_confirm(void)
{
	struct guard *g = atomic_load(&present);
	const int error = errno;
	int looks = 0;
	int64_t until;

	if (g == NULL)
		return;
	do {
		until = clock_boot_ms() + LEASE_TRUST_MS;
		if (is_lost(g))
			give_way(g);
	} while (clock_boot_ms() >= until && ++looks < MAX_LOOKS);
	atomic_store(&g->trusted_until, until);
	errno = error;
}

void
lease_check(void)
{
	struct guard *g = atomic_load(&present);

	if (g != NULL && clock_boot_ms() >= atomic_load(&g->trusted_until))
		lease_confirm();
}
