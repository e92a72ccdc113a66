#include "config.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/thread.h"
#include "rillctl/client/store_reader.h"
#include "store/process/store.h"

#define KILLED_BY 128 /* plus the signal, as shells report it */

static const int handled[] = {SIGHUP, SIGINT, SIGPIPE, SIGTERM, SIGTSTP};

static struct {
	pthread_t thread;
	sem_t wakeup;
	atomic_int fatal_signal;
	atomic_bool must_suspend, is_closing;
	struct sigaction before[ARRAY_SIZE(handled)];
} guard;

static void
record_signal(int number)
{
	if (number == SIGTSTP)
		guard.must_suspend = true;
	else
		guard.fatal_signal = number;
	sem_post(&guard.wakeup);
}

/* A container's first process is immune to the signals that it raises. */
static void
exit_if_signalled(void)
{
	const int number = guard.fatal_signal;

	if (number == 0)
		return;
	signal(number, SIG_DFL);
	raise(number);
	_exit(KILLED_BY + number);
}

static void *
await_signals(void *store)
{
	while (!guard.is_closing) {
		sem_wait(&guard.wakeup);
		if (guard.fatal_signal == 0 &&
		    !atomic_exchange(&guard.must_suspend, false))
			continue;
		store_detach(store);
		exit_if_signalled();
		raise(SIGSTOP);
		store_attach(store);
	}
	return NULL;
}

static void
catch_signals(void)
{
	const struct sigaction action = {
	    .sa_handler = record_signal, .sa_flags = SA_RESTART};
	size_t i;

	sem_init(&guard.wakeup, 0, 0);
	guard.is_closing = false;
	for (i = 0; i < ARRAY_SIZE(handled); i++) {
		sigaction(handled[i], NULL, &guard.before[i]);
		if (guard.before[i].sa_handler == SIG_DFL)
			sigaction(handled[i], &action, NULL);
	}
}

static void
restore_signals(void)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(handled); i++)
		sigaction(handled[i], &guard.before[i], NULL);
	exit_if_signalled();
}

enum err
ctl_reader_open(struct store **out, const struct conf *conf, int timeout_ms)
{
	const struct store_options o = {
	    .program = "rillctl", .conf = conf, .patience_ms = timeout_ms};
	enum err e;

	catch_signals();
	if ((e = store_open(out, &o)) == ERR_OK &&
	    thread_create(&guard.thread, "signals", await_signals, *out) != 0) {
		store_close(out);
		e = ERR_NO_MEMORY;
	}
	if (e != ERR_OK)
		restore_signals();
	return e;
}

void
ctl_reader_close(struct store **store)
{
	if (*store == NULL)
		return;
	guard.is_closing = true;
	sem_post(&guard.wakeup);
	pthread_join(guard.thread, NULL);
	store_close(store);
	restore_signals();
}
