/*
 * simulate - runs clusters under faults, deterministically: see README.md.
 */
#include "config.h"

#include <err.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "tests/simulation/scenario.h"
#include "tests/simulation/statistics.h"

#define MAX_CPU_SECONDS                                      \
	60 /* for a run; then a thread is in an endless loop \
	    */

static const char usage[] =
    "usage: simulate [OPTION]...\n"
    "  --seed N      the first seed; 1 by default\n"
    "  --seeds N     run at least N seeds; 1 by default\n"
    "  --faults N    run seeds until N faults were injected\n"
    "  --keep-going  do not stop at a seed that fails\n"
    "  --verbose     print the faults and the nodes' logs\n";

struct options {
	uint64_t seed, seeds, faults;
	bool keeps_going, is_verbose;
};

static uint64_t
parse_number(const char *text)
{
	const size_t digits = strspn(text, "0123456789");

	if (digits == 0 || digits > 18 || text[digits] != '\0')
		errx(
		    EX_USAGE, "\"%s\" is not a number of 1 to 18 digits", text);
	return strtoull(text, NULL, 10);
}

static struct options
parse_options(int argc, char **argv)
{
	static const struct option known[] = {
	    {"seed", required_argument, NULL, 's'},
	    {"seeds", required_argument, NULL, 'n'},
	    {"faults", required_argument, NULL, 'f'},
	    {"keep-going", no_argument, NULL, 'k'},
	    {"verbose", no_argument, NULL, 'v'},
	    {0},
	};
	struct options o = {.seed = 1, .seeds = 1};
	int c;

	while ((c = getopt_long(argc, argv, "", known, NULL)) != -1 && c != '?')
		if (c == 's')
			o.seed = parse_number(optarg);
		else if (c == 'n')
			o.seeds = parse_number(optarg);
		else if (c == 'f')
			o.faults = parse_number(optarg);
		else if (c == 'k')
			o.keeps_going = true;
		else
			o.is_verbose = true;
	if (c == '?' || optind < argc) {
		fputs(usage, stderr);
		exit(EX_USAGE);
	}
	return o;
}

/* In a process of its own, so that a failed assertion still names its seed. */
static bool
passes(uint64_t seed, bool is_verbose)
{
	const pid_t child = fork();
	int status;

	if (child == 0) {
		/* A call that is not simulated opens no real file or socket. */
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, 0});
		setrlimit(RLIMIT_CPU,
		    &(struct rlimit){MAX_CPU_SECONDS, MAX_CPU_SECONDS + 1});
		scenario_run(seed, is_verbose);
		_exit(EXIT_SUCCESS);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0)
		err(EX_OSERR, "cannot run a child process");
	if (WIFSIGNALED(status))
		printf("seed %" PRIu64 " FAILED: %s\n", seed,
		    strsignal(WTERMSIG(status)));
	return status == 0;
}

int
main(int argc, char **argv)
{
	const struct options o = parse_options(argc, argv);

	setvbuf(stdout, NULL, _IOLBF, 0);
	alloc_prepare();
	statistics_init();
	while ((statistics->seeds < o.seeds || statistics->faults < o.faults) &&
	       (statistics->failed_seeds == 0 || o.keeps_going))
		if (!passes(o.seed + statistics->seeds++, o.is_verbose))
			statistics->failed_seeds++;
	statistics_print();
	return statistics->failed_seeds == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
