#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/logging/log.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

static uint64_t run_seed, hash;
static bool prints;

void
trace_begin(uint64_t seed, bool is_verbose)
{
	run_seed = seed;
	prints = is_verbose;
}

static void
print_line(const char *topic, const char *format, va_list arguments)
{
	const struct machine *m = this_machine();

	printf("%.4f ", (double)now / SECONDS);
	if (m != NULL)
		printf("node %d ", m->number);
	printf("%s: ", topic);
	vprintf(format, arguments);
	putchar('\n');
}

void
trace(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (prints)
		print_line("SIM", format, arguments);
	va_end(arguments);
}

void
trace_fail(const char *format, ...)
{
	va_list arguments;

	printf("seed %" PRIu64 " at ", run_seed);
	va_start(arguments, format);
	print_line("FAILED", format, arguments);
	va_end(arguments);
	_Exit(EXIT_FAILURE);
}

void
trace_add_to_hash(uint64_t n)
{
	hash = random_hash(hash + n);
}

uint64_t
trace_hash(void)
{
	return hash;
}

static void
sim_log(const char *topic, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (prints)
		print_line(topic, format, arguments);
	va_end(arguments);
}
REPLACE(log_debug, sim_log);
REPLACE(log_info, sim_log);
REPLACE(log_warn, sim_log);
REPLACE(log_error, sim_log);

/* Its limits are static variables, which all nodes would share. */
static bool
admit_every_line(struct log_burst *burst, int64_t ms)
{
	return true;
}
REPLACE(log_burst_admit, admit_every_line);
