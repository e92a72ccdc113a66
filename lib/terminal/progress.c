#include "config.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/mutex.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"

#define DRAW_EVERY_MS 200
#define BAR           30
#define LINE_EVERY_MS 60000
#define LOG_EVERY_MS  5000

static atomic_bool takes_long, is_to_stop, is_abandoned;
static _Atomic int64_t next_line_ms;

static struct mutex said_mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
static char said[CTL_PROGRESS_SENTENCE_SIZE];

static _Thread_local struct watch {
	void (*watcher)(void *arg);
	void *arg;
	int64_t next_ms;
} watch;

static void
remember(struct ctl_progress *p, const char *sentence)
{
	p->has_said = sentence[0] != '\0';
	mutex_lock(&said_mutex);
	snprintf(said, sizeof(said), "%s", sentence);
	mutex_unlock(&said_mutex);
}

void
ctl_progress_last_said(char out[CTL_PROGRESS_SENTENCE_SIZE])
{
	mutex_lock(&said_mutex);
	memcpy(out, said, sizeof(said));
	mutex_unlock(&said_mutex);
}

static void
draw_bar(uint64_t done, uint64_t all)
{
	static const char full[] = "##############################";
	int parts = done >= all ? 100 : (int)((double)done / (double)all * 100);
	int filled = parts * BAR / 100;

	fprintf(
	    stderr, "[%.*s%*s] %3d%% ", filled, full, BAR - filled, "", parts);
}

void
ctl_progress_show(
    struct ctl_progress *p, uint64_t done, uint64_t all, uint64_t count)
{
	char left[TIME_LEFT_TEXT_SIZE] = "";
	int64_t now = clock_mono_ms();

	if (now < p->next_ms)
		return;
	if (done < all)
		time_left_print(left, time_left_update(&p->estimate,
					  (double)done / (double)all, now));
	if (isatty(STDERR_FILENO) != 1) {
		if (p->is_logged && p->next_ms != 0 && done + 1 < all)
			ctl_text_fail(0, "%d%%, %llu %s%s",
			    (int)((double)done / (double)all * 100),
			    (unsigned long long)count, p->what, left);
		p->next_ms = now + LOG_EVERY_MS;
		return;
	}
	p->next_ms = now + DRAW_EVERY_MS;
	p->is_drawn = true;
	fputc('\r', stderr);
	if (all > 0)
		draw_bar(done, all);
	fprintf(stderr, "%llu %s%s\033[K", (unsigned long long)count, p->what,
	    left);
}

void
ctl_progress_say(struct ctl_progress *p, const char *sentence)
{
	int64_t now = clock_mono_ms(), next = next_line_ms;

	remember(p, sentence);
	if (isatty(STDERR_FILENO) != 1) {
		if (takes_long && now >= next &&
		    atomic_compare_exchange_strong(
			&next_line_ms, &next, now + LINE_EVERY_MS))
			ctl_text_complain(sentence);
		return;
	}
	p->is_drawn = true;
	fputc('\r', stderr);
	ctl_text_print(stderr, slice_str(sentence));
	fputs("\033[K", stderr);
}

void
ctl_progress_end(struct ctl_progress *p)
{
	if (p->is_drawn)
		fputs("\r\033[K", stderr);
	p->is_drawn = false;
	if (p->has_said)
		remember(p, "");
}

static void
on_signal(int signal)
{
	static const char text[] = "\nrillctl: finishing the current step; "
				   "interrupt again to stop immediately\n";

	(void)signal;
	if (write(STDERR_FILENO, text, sizeof(text) - 1) < 0)
		(void)0; /* nobody listens */
	is_to_stop = true;
	sigaction(SIGINT, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
	sigaction(SIGTERM, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
}

void
ctl_progress_take_long(void)
{
	struct sigaction act = {
	    .sa_handler = on_signal, .sa_flags = SA_RESTART};

	takes_long = true;
	sigaction(SIGINT, &act, NULL);
	sigaction(SIGTERM, &act, NULL);
}

bool
ctl_progress_takes_long(void)
{
	return takes_long;
}

void
ctl_progress_stop(void)
{
	is_to_stop = true;
}

bool
ctl_progress_is_to_stop(void)
{
	return is_to_stop || is_abandoned;
}

bool
ctl_progress_sleep(int64_t ms)
{
	int64_t end = clock_mono_ms() + ms, left;

	while (
	    !ctl_progress_is_to_stop() && (left = end - clock_mono_ms()) > 0) {
		clock_sleep_ms(MIN(left, CTL_PROGRESS_LOOK_MS));
		ctl_progress_look();
	}
	return !ctl_progress_is_to_stop();
}

void
ctl_progress_watch(void (*watcher)(void *arg), void *arg)
{
	watch = (struct watch){.watcher = watcher, .arg = arg};
	is_abandoned = false;
}

void
ctl_progress_look(void)
{
	if (watch.watcher == NULL || clock_mono_ms() < watch.next_ms)
		return;
	watch.next_ms = INT64_MAX; /* the watcher may wait too */
	watch.watcher(watch.arg);
	watch.next_ms = clock_mono_ms() + CTL_PROGRESS_LOOK_MS / 2;
}

void
ctl_progress_abandon(void)
{
	is_abandoned = true;
}

bool
ctl_progress_is_abandoned(void)
{
	return is_abandoned;
}
