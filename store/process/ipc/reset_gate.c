#include "config.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "lib/clock.h"
#include "store/process/ipc/reset_gate.h"

#define SETTLE_MS 500
#define MAX_FDS   4096 /* higher ones are not waited for */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool is_armed, is_shut;
static atomic_bool is_unsettled[MAX_FDS];

void
reset_gate_arm(void)
{
	is_armed = true;
}

int
reset_gate_accept(int listen_fd)
{
	int fd = -1;

	if (!is_armed)
		return accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC);
	pthread_mutex_lock(&mutex);
	if (is_shut)
		errno = EBUSY;
	else
		fd = accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC);
	if (fd >= 0 && fd < MAX_FDS)
		atomic_store(&is_unsettled[fd], true);
	pthread_mutex_unlock(&mutex);
	return fd;
}

void
reset_gate_settle(int fd)
{
	if (is_armed && fd >= 0 && fd < MAX_FDS)
		atomic_store(&is_unsettled[fd], false);
}

void
reset_gate_shut(void)
{
	const int64_t deadline = clock_mono_ms() + SETTLE_MS;
	int fd;

	pthread_mutex_lock(&mutex);
	is_shut = true;
	pthread_mutex_unlock(&mutex);
	for (fd = 0; fd < MAX_FDS; fd++)
		while (atomic_load(&is_unsettled[fd]) &&
		       clock_mono_ms() < deadline)
			clock_sleep_ms(1);
}
