#include "config.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "tests/simulation/seeds.h"
#include "tests/simulation/statistics.h"

struct statistics *statistics;

void
statistics_init(void)
{
	statistics = mmap(NULL, sizeof(*statistics), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (statistics == MAP_FAILED)
		err(EXIT_FAILURE, "mmap");
}

void
statistics_print(void)
{
	const struct statistics *s = statistics;

	for (size_t kind = 0; fault_name(kind) != NULL; kind++)
		seeds_print_count(s->faults_by_kind[kind], fault_name(kind));
	putchar('\n');
	seeds_print_count(s->faults, "faults");
	seeds_print_count(s->writes, "acknowledged writes");
	seeds_print_count(s->elections, "elections");
	seeds_print_count(s->foundings, "clusters founded or rebuilt");
	seeds_print_count(s->recoveries, "recoveries");
	seeds_print_count(s->excused, "of them with an excuse to lose writes");
	seeds_print_count(s->steps, "steps");
	seeds_print_count(s->seconds, "simulated seconds");
	seeds_print_count(s->seeds, "seeds");
	seeds_print_count(s->failed_seeds, "failed seeds");
	printf("trace hash %016" PRIx64 "\n", s->hash);
}
