#include "config.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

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

static void
print_count(uint64_t count, const char *what)
{
	printf("%12" PRIu64 " %s\n", count, what);
}

void
statistics_print(void)
{
	const struct statistics *s = statistics;

	for (size_t kind = 0; fault_name(kind) != NULL; kind++)
		print_count(s->faults_by_kind[kind], fault_name(kind));
	putchar('\n');
	print_count(s->faults, "faults");
	print_count(s->writes, "acknowledged writes");
	print_count(s->elections, "elections");
	print_count(s->foundings, "clusters founded or rebuilt");
	print_count(s->recoveries, "recoveries");
	print_count(s->excused, "of them with an excuse to lose writes");
	print_count(s->steps, "steps");
	print_count(s->seconds, "simulated seconds");
	print_count(s->seeds, "seeds");
	print_count(s->failed_seeds, "failed seeds");
	printf("trace hash %016" PRIx64 "\n", s->hash);
}
