#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/threads.h"

struct totals *totals;

static uint64_t current_seed;
static bool prints;

void
report_begin(uint64_t seed, bool is_verbose)
{
	current_seed = seed;
	prints = is_verbose;
}

bool
report_is_verbose(void)
{
	return prints;
}

void
report(const char *format, ...)
{
	const struct host *h = threads_host();
	va_list args;

	if (!prints)
		return;
	printf("%9.3f %-7s ", (double)clock_mono_ms() / 1000,
	    h != NULL ? h->name : "");
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

void
report_failure(const char *format, ...)
{
	va_list args;

	printf("seed %" PRIu64 " FAILED at %" PRId64 " s: ", current_seed,
	    clock_mono_ms() / 1000);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
	_exit(EXIT_FAILURE);
}
