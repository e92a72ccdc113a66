/* Two threads with the same id, each the first process of a pid namespace. */
#include "config.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/clock.h"

#define HOLD_MS 200

static struct {
	pthread_rwlock_t latch;
	atomic_int arrived;
} * shared;

/* Whoever comes first keeps the latch until the other is waiting for it. */
static int
take_turn(void)
{
	int error;

	shared->arrived++;
	if ((error = pthread_rwlock_wrlock(&shared->latch)) != 0)
		return error;
	while (shared->arrived < 2)
		clock_sleep_ms(1);
	clock_sleep_ms(HOLD_MS);
	return pthread_rwlock_unlock(&shared->latch);
}

static int
await_status(void)
{
	int status = 0;

	wait(&status);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

static void
start_in_container(void)
{
	if (fork() != 0)
		return;
	if (unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0)
		_exit(1);
	_exit(fork() == 0 ? take_turn() : await_status());
}

static void
a_latch_that_another_container_holds_is_waited_for(void **state)
{
	pthread_rwlockattr_t attributes;
	int statuses;

	(void)state;
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pthread_rwlockattr_init(&attributes);
	pthread_rwlockattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
	pthread_rwlock_init(&shared->latch, &attributes);
	start_in_container();
	start_in_container();
	statuses = await_status();
	statuses |= await_status();
	assert_int_equal(statuses, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		a_latch_that_another_container_holds_is_waited_for),
	};

	/* cmocka prints its own skips as "not ok", which automake fails. */
	if (fork() == 0)
		_exit(unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0);
	if (await_status() != 0) {
		printf("1..1\nok 1 - %s # SKIP this machine cannot: "
		       "make user namespaces\n",
		    tests[0].name);
		return 0;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
