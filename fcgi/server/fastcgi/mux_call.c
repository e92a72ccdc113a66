#include "config.h"

#include <stdlib.h>

#include "fcgi/server/fastcgi/mux_call.h"
#include "lib/alloc.h"
#include "lib/net/fastcgi.h"
#include "protocol/mux.h"

/* The contents of all records of one type, in a row. */
struct joined {
	size_t n;
	char bytes[MUX_REQUEST_BYTES];
};

static void
join_records(struct joined *to, struct slice records, int type)
{
	struct fastcgi_header h;
	struct slice content;

	to->n = 0;
	while (fastcgi_read_record(&records, &h, &content))
		if (h.type == type) {
			memcpy(to->bytes + to->n, content.p, content.n);
			to->n += content.n;
		}
}

/* False: they are malformed. */
static bool
count_pairs(struct slice rest, size_t *n)
{
	struct slice name, value;

	for (*n = 0; rest.n > 0; ++*n)
		if (!fastcgi_take_pair(&rest, &name, &value))
			return false;
	return true;
}

/* The strings are no longer than the pairs.  Returns where they end. */
static char *
print_pairs(char **envp, char *to, struct slice rest)
{
	struct slice name, value;

	while (fastcgi_take_pair(&rest, &name, &value)) {
		*envp++ = to;
		to = mempcpy(to, name.p, name.n);
		*to++ = '=';
		to = mempcpy(to, value.p, value.n);
		*to++ = '\0';
	}
	*envp = NULL;
	return to;
}

static void
end_body(FCGX_Stream *body)
{
	body->isClosed = 1;
}

static struct mux_call *
make_call(const struct joined *pairs, const struct joined *body)
{
	struct slice all = slice(pairs->bytes, pairs->n);
	struct mux_call *c;
	unsigned char *p;
	size_t n, size;

	if (!count_pairs(all, &n))
		return NULL;
	size = sizeof(*c) + (n + 1) * sizeof(char *) + pairs->n + body->n;
	c = xmalloc(size);
	c->size = size;
	c->is_sent_back = false;
	p = (unsigned char *)print_pairs(c->envp, (char *)&c->envp[n + 1], all);
	memcpy(p, body->bytes, body->n);
	c->body = (FCGX_Stream){.rdNext = p,
	    .wrNext = p + body->n,
	    .stop = p + body->n,
	    .stopUnget = p + body->n, /* it is wiped at the end, all at once */
	    .isReader = 1,
	    .fillBuffProc = end_body};
	return c;
}

struct mux_call *
mux_call_new(struct slice records)
{
	struct joined pairs, body;
	struct mux_call *c;
	struct fastcgi_header first;
	struct slice begin;

	if (records.n > MUX_REQUEST_BYTES ||
	    !fastcgi_read_record(&records, &first, &begin) ||
	    first.version != FCGI_VERSION_1 || first.type != FCGI_BEGIN_REQUEST)
		return NULL;
	join_records(&pairs, records, FCGI_PARAMS);
	join_records(&body, records, FCGI_STDIN);
	if ((c = make_call(&pairs, &body)) != NULL)
		c->id = first.id;
	explicit_bzero(pairs.bytes, pairs.n);
	explicit_bzero(body.bytes, body.n);
	return c;
}

void
mux_call_free(struct mux_call *c)
{
	explicit_bzero(c, c->size);
	free(c);
}
