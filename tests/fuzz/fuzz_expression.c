#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "store/events/filter.h"
#include "store/events/filter_expression.h"

#define MAX_PREFIXES 200

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* A list accepts what the regular expression matches that it was made of. */
static void
check_list(struct slice regex, struct slice name, enum err taken)
{
	char why[PATTERN_WHY_SIZE];
	struct pattern *p;
	size_t cost = 0;
	enum err e;

	if (slice_find(name, '\n') < name.n || !pattern_new(&p, regex, why))
		return;
	e = pattern_match(p, name, &cost);
	assert(e == taken || e == ERR_TOO_COMPLEX);
	pattern_free(&p);
}

static void
check(const struct filter_expression *x, struct slice name)
{
	struct filter f;
	char why[PATTERN_WHY_SIZE] = "";
	size_t cost = 0;
	enum err e;

	if (!filter_expression_parse(x, &f, why)) {
		assert(why[0] != '\0' && !filter_is_selective(&f));
		return;
	}
	assert(filter_is_selective(&f));
	e = filter_accepts_stream(&f, name, &cost);
	assert(e == ERR_OK || e == ERR_NO_EVENT || e == ERR_TOO_COMPLEX);
	assert(e != ERR_TOO_COMPLEX || f.stream_pattern != NULL);
	/* An index's name selects its events, not the streams of that name. */
	if (f.stream_pattern == NULL && x->regex.n > 0 &&
	    filter_secondary_index(&f).n == 0)
		check_list(x->regex, name, e);
	filter_fini(&f);
}

/* The first line is a name, the rest a regular expression, or prefixes. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice rest = slice(n == 0 ? "" : (const char *)data, n);
	struct slice name = slice_take(&rest, '\n'), prefixes[MAX_PREFIXES];
	struct filter_expression x = {.regex = rest};

	check(&x, name);
	x = (struct filter_expression){.prefixes = prefixes};
	while (rest.n > 0 && x.nprefixes < MAX_PREFIXES)
		prefixes[x.nprefixes++] = slice_take(&rest, '\n');
	check(&x, name);
	return 0;
}
