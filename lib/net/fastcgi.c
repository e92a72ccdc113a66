#include "config.h"

#include "lib/be.h"
#include "lib/net/fastcgi.h"

static void
add_length(struct buf *b, size_t n)
{
	const unsigned char long_form[] = {(unsigned char)(n >> 24 | 0x80),
	    (unsigned char)(n >> 16), (unsigned char)(n >> 8),
	    (unsigned char)n};

	if (n < 0x80)
		buf_add_char(b, (char)n);
	else
		buf_add(b, long_form, sizeof(long_form));
}

void
fastcgi_add_pair(struct buf *b, struct slice name, struct slice value)
{
	add_length(b, name.n);
	add_length(b, value.n);
	buf_add_slice(b, name);
	buf_add_slice(b, value);
}

static bool
take_length(struct slice *rest, size_t *n)
{
	const unsigned char *p = (const unsigned char *)rest->p;
	size_t size = rest->n > 0 && p[0] >= 0x80 ? 4 : 1;

	if (rest->n < size)
		return false;
	*n = size == 1 ? p[0] : be_get32(p) & 0x7fffffff;
	*rest = slice_from(*rest, size);
	return true;
}

bool
fastcgi_take_pair(struct slice *rest, struct slice *name, struct slice *value)
{
	size_t nname, nvalue;

	if (!take_length(rest, &nname) || !take_length(rest, &nvalue) ||
	    rest->n < nname || rest->n - nname < nvalue)
		return false;
	*name = slice(rest->p, nname);
	*value = slice(rest->p + nname, nvalue);
	*rest = slice_from(*rest, nname + nvalue);
	return true;
}
