#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "lib/alloc.h"
#include "lib/thread.h"

struct thread_launch {
	const char *name;
	thread_body_f *body;
	void *arg;
};

/* A thread names itself, because naming another one needs /proc. */
static void *
run_named(void *arg)
{
	const struct thread_launch launch = *(struct thread_launch *)arg;

	free(arg);
	prctl(PR_SET_NAME, launch.name);
	return launch.body(launch.arg);
}

int
thread_create(pthread_t *id, const char *name, thread_body_f *body, void *arg)
{
	struct thread_launch *launch = xmalloc(sizeof(*launch));
	int error;

	assert(name[0] != '\0' && strlen(name) <= THREAD_MAX_NAME);
	*launch = (struct thread_launch){name, body, arg};
	if ((error = pthread_create(id, NULL, run_named, launch)) != 0)
		free(launch);
	return error;
}
