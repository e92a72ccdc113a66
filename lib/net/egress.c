#include "config.h"

#include <fnmatch.h>
#include <netinet/in.h>

#include "lib/array_size.h"
#include "lib/config/text.h"
#include "lib/json/string.h"
#include "lib/net/address.h"
#include "lib/net/egress.h"

struct network {
	struct address address;
	int64_t bits; /* of its IPv6 form */
};

static bool
parse_network(struct network *n, const char *text)
{
	struct slice bits = slice_str(text);
	const int64_t width = strchr(text, ':') != NULL ? 128 : 32;

	n->bits = width;
	if (!address_parse(&n->address, slice_take(&bits, '/')) ||
	    (bits.p != NULL && !json_int(bits, &n->bits)) || n->bits < 0 ||
	    n->bits > width)
		return false;
	n->bits += 128 - width;
	return true;
}

static bool
is_within(const struct network *inner, const struct network *outer)
{
	int64_t i;

	for (i = 0; i < outer->bits; i++)
		if ((inner->address.b[i / 8] ^ outer->address.b[i / 8]) &
		    0x80 >> i % 8)
			return false;
	return inner->bits >= outer->bits;
}

/* The last two are the first through NAT64, and AWS's services by IPv6. */
static bool
is_link_local(const struct network *n)
{
	static const char *const ranges[] = {"169.254.0.0/16", "fe80::/10",
	    "64:ff9b::a9fe:0/112", "fd00:ec2::/32"};
	struct network range;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(ranges); i++)
		if (parse_network(&range, ranges[i]) && is_within(n, &range))
			return true;
	return false;
}

static struct network
network_of(const struct sockaddr *a)
{
	struct network n = {.address.b = {[10] = 0xff, 0xff}, .bits = 128};

	if (a != NULL && a->sa_family == AF_INET6)
		memcpy(n.address.b,
		    &((const struct sockaddr_in6 *)a)->sin6_addr, 16);
	else if (a != NULL)
		memcpy(n.address.b + 12,
		    &((const struct sockaddr_in *)a)->sin_addr, 4);
	return n;
}

bool
egress_is_entry(const char *text)
{
	struct network n;

	return text[0] == '/' || parse_network(&n, text) ||
	       conf_is_host(strncmp(text, "*.", 2) == 0 ? text + 2 : text);
}

const char *
egress_check(
    const struct conf_names *list, const char *host, const struct sockaddr *a)
{
	const struct network target = network_of(a);
	const bool is_guarded = is_link_local(&target);
	bool is_allowed = list->items == NULL && !is_guarded;
	struct network entry;
	size_t i;

	for (i = 0; list->items != NULL && i < list->n && !is_allowed; i++)
		if (parse_network(&entry, list->items[i]))
			is_allowed = a != NULL && is_within(&target, &entry) &&
				     (!is_guarded || is_link_local(&entry));
		else
			is_allowed =
			    !is_guarded &&
			    fnmatch(list->items[i], host, FNM_CASEFOLD) == 0;
	if (is_allowed)
		return NULL;
	return is_guarded ? "its address is link-local, and is not listed in "
			    "connector_hosts"
			  : "it is not listed in connector_hosts";
}
