#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "migrate/comparison/comparison.h"
#include "migrate/context.h"
#include "migrate/selection.h"
#include "migrate/verify.h"

#define END_OF_LOG "9223372036854775807"

struct comparison {
	const struct migrate_context *context;
	struct selection selection;
	uint64_t differences;
	bool is_swept;
};

struct comparison *
comparison_new(const struct migrate_context *context,
    const struct selection *selection, enum comparison_kind kind)
{
	struct comparison *c = xcalloc(1, sizeof(*c));

	(void)kind;
	c->context = context;
	c->selection.max_event_bytes = SIZE_MAX;
	if (selection != NULL)
		c->selection = *selection;
	return c;
}

void
comparison_free(struct comparison **cp)
{
	free(*cp);
	*cp = NULL;
}

void
comparison_touch(struct comparison *c, const struct event_page *page)
{
	c->is_swept = c->is_swept && page->n == 0;
}

enum err
comparison_step(struct comparison *c, int64_t budget_ms)
{
	(void)c;
	(void)budget_ms;
	return ERR_OK;
}

enum err
comparison_finish(struct comparison *c, uint64_t *differ)
{
	struct verifier *v =
	    verifier_new(c->context, &c->selection, END_OF_LOG);
	enum err e = ERR_OK;

	while (e == ERR_OK && !verifier_is_done(v))
		e = verifier_compare_past(v);
	if (e == ERR_OK)
		e = verifier_print(v, &c->differences);
	verifier_free(&v);
	c->is_swept = e == ERR_OK;
	*differ = c->differences;
	return e;
}

void
comparison_state(const struct comparison *c, struct comparison_state *state)
{
	*state = (struct comparison_state){.differences = c->differences,
	    .is_swept = c->is_swept,
	    .share = c->is_swept};
}
