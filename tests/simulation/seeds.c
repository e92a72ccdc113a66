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

#include "tests/simulation/seeds.h"

/* For a run; then a thread is in an endless loop. */
#define MAX_CPU_SECONDS 60

static uint64_t
parse_number(const char *text)
{
	const size_t digits = strspn(text, "0123456789");

	if (digits == 0 || digits > 18 || text[digits] != '\0')
		errx(
		    EX_USAGE, "\"%s\" is not a number of 1 to 18 digits", text);
	return strtoull(text, NULL, 10);
}

struct seed_options
seeds_parse_options(
    int argc, char **argv, const char *amount, const char *usage)
{
	const struct option known[] = {
	    {"seed", required_argument, NULL, 's'},
	    {"seeds", required_argument, NULL, 'n'},
	    {amount, required_argument, NULL, 'f'},
	    {"keep-going", no_argument, NULL, 'k'},
	    {"verbose", no_argument, NULL, 'v'},
	    {0},
	};
	struct seed_options o = {.seed = 1, .seeds = 1};
	int c;

	while ((c = getopt_long(argc, argv, "", known, NULL)) != -1 && c != '?')
		if (c == 's')
			o.seed = parse_number(optarg);
		else if (c == 'n')
			o.seeds = parse_number(optarg);
		else if (c == 'f')
			o.amount = parse_number(optarg);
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

bool
seeds_run(void (*run)(uint64_t, bool), uint64_t seed, bool is_verbose)
{
	const pid_t child = fork();
	int status;

	if (child == 0) {
		/* A call that is not simulated opens no real file or socket. */
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, 0});
		setrlimit(RLIMIT_CPU,
		    &(struct rlimit){MAX_CPU_SECONDS, MAX_CPU_SECONDS + 1});
		run(seed, is_verbose);
		_exit(EXIT_SUCCESS);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0)
		err(EX_OSERR, "cannot run a child process");
	if (WIFSIGNALED(status))
		printf("seed %" PRIu64 " FAILED: %s\n", seed,
		    strsignal(WTERMSIG(status)));
	return status == 0;
}

void
seeds_print_count(uint64_t count, const char *what)
{
	printf("%12" PRIu64 " %s\n", count, what);
}
