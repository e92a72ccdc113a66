/*
 * simulate - runs clusters under faults, deterministically: see README.md.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "tests/simulation/scenario.h"
#include "tests/simulation/seeds.h"
#include "tests/simulation/statistics.h"

static const char usage[] =
    "usage: simulate [OPTION]...\n"
    "  --seed N      the first seed; 1 by default\n"
    "  --seeds N     run at least N seeds; 1 by default\n"
    "  --faults N    run seeds until N faults were injected\n"
    "  --keep-going  do not stop at a seed that fails\n"
    "  --verbose     print the faults and the nodes' logs\n";

int
main(int argc, char **argv)
{
	const struct seed_options o =
	    seeds_parse_options(argc, argv, "faults", usage);

	setvbuf(stdout, NULL, _IOLBF, 0);
	alloc_prepare();
	statistics_init();
	while ((statistics->seeds < o.seeds || statistics->faults < o.amount) &&
	       (statistics->failed_seeds == 0 || o.keeps_going))
		if (!seeds_run(scenario_run, o.seed + statistics->seeds++,
			o.is_verbose))
			statistics->failed_seeds++;
	statistics_print();
	return statistics->failed_seeds == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
