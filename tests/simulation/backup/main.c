/*
 * simulate - runs stores that share a bucket, deterministically: see README.md.
 */
#include "config.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/scenario.h"
#include "tests/simulation/backup/steps.h"
#include "tests/simulation/seeds.h"

static const char usage[] =
    "usage: simulate [OPTION]...\n"
    "  --seed N      the first seed; 1 by default\n"
    "  --seeds N     run at least N seeds; 1 by default\n"
    "  --steps N     run seeds until N steps were taken\n"
    "  --keep-going  do not stop at a seed that fails\n"
    "  --verbose     print the steps, and each change of the catalog\n";

static void
print_totals(void)
{
	const struct totals *t = totals;

	for (size_t kind = 0; steps_name(kind) != NULL; kind++)
		seeds_print_count(t->steps_by_kind[kind], steps_name(kind));
	putchar('\n');
	seeds_print_count(t->steps, "steps");
	seeds_print_count(t->requests, "requests and replies");
	seeds_print_count(t->restores, "restores");
	seeds_print_count(t->takeovers, "takeovers");
	seeds_print_count(t->disputes, "disputes");
	seeds_print_count(t->purges, "complete purges");
	seeds_print_count(t->commands, "commands");
	seeds_print_count(t->seeds, "seeds");
	seeds_print_count(
	    t->ordinary_seeds, "of them with only ordinary failures");
	seeds_print_count(t->failed_seeds, "failed seeds");
	printf("trace hash %016" PRIx64 "\n", t->hash);
}

int
main(int argc, char **argv)
{
	const struct seed_options o =
	    seeds_parse_options(argc, argv, "steps", usage);

	setvbuf(stdout, NULL, _IOLBF, 0);
	alloc_prepare();
	totals = mmap(NULL, sizeof(*totals), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (totals == MAP_FAILED)
		err(EX_OSERR, "mmap");
	while ((totals->seeds < o.seeds || totals->steps < o.amount) &&
	       (totals->failed_seeds == 0 || o.keeps_going))
		if (!seeds_run(
			scenario_run, o.seed + totals->seeds++, o.is_verbose))
			totals->failed_seeds++;
	print_totals();
	return totals->failed_seeds == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
