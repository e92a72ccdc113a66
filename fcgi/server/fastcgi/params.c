#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "fcgi/server/fastcgi/params.h"
#include "lib/array_size.h"

#define OLDER "HTTP_ES_"
#define NEWER "HTTP_KURRENT_"

#define MAX_NAME 32

#define NAME(text)                     \
	{                              \
		text, sizeof(text) - 1 \
	}

/* As FastCGI names them; sorted by length, then name, for the search. */
static const struct known {
	struct slice name;
	enum request_header header;
} names[] = {
    {NAME("HTTP_HOST"), HEADER_HOST},
    {NAME("SSL_CIPHER"), HEADER_SSL_CIPHER},
    {NAME("HTTP_ACCEPT"), HEADER_ACCEPT},
    {NAME("HTTP_ORIGIN"), HEADER_ORIGIN},
    {NAME("REMOTE_ADDR"), HEADER_REMOTE_ADDRESS},
    {NAME("REMOTE_PORT"), HEADER_REMOTE_PORT},
    {NAME("REQUEST_URI"), HEADER_URI},
    {NAME("CONTENT_TYPE"), HEADER_CONTENT_TYPE},
    {NAME("HTTP_REFERER"), HEADER_REFERER},
    {NAME("RILL_TWO_WAY"), HEADER_TWO_WAY},
    {NAME("HTTP_IF_MATCH"), HEADER_IF_MATCH},
    {NAME("RILL_INSECURE"), HEADER_INSECURE},
    {NAME("RILL_LOCATION"), HEADER_LOCATION_NAME},
    {NAME("CONTENT_LENGTH"), HEADER_CONTENT_LENGTH},
    {NAME("REQUEST_METHOD"), HEADER_METHOD},
    {NAME("REQUEST_SCHEME"), HEADER_SCHEME},
    {NAME("HTTP_ES_EVENTID"), HEADER_ES_EVENT_ID},
    {NAME("HTTP_USER_AGENT"), HEADER_USER_AGENT},
    {NAME("RILL_FILE_LIMIT"), HEADER_FILE_LIMIT},
    {NAME("SERVER_SOFTWARE"), HEADER_SERVER_SOFTWARE},
    {NAME("HTTP_ES_LONGPOLL"), HEADER_ES_LONG_POLL},
    {NAME("HTTP_TRACEPARENT"), HEADER_TRACEPARENT},
    {NAME("HTTP_ES_EVENTTYPE"), HEADER_ES_EVENT_TYPE},
    {NAME("HTTP_X_REQUEST_ID"), HEADER_REQUEST_ID},
    {NAME("HTTP_AUTHORIZATION"), HEADER_AUTHORIZATION},
    {NAME("HTTP_ES_HARDDELETE"), HEADER_ES_HARD_DELETE},
    {NAME("HTTP_GRPC_ENCODING"), HEADER_RPC_ENCODING},
    {NAME("HTTP_IF_NONE_MATCH"), HEADER_IF_NONE_MATCH},
    {NAME("HTTP_LAST_EVENT_ID"), HEADER_LAST_EVENT_ID},
    {NAME("SSL_CLIENT_S_DN_CN"), HEADER_SSL_COMMON_NAME},
    {NAME("HTTP_CE_SPECVERSION"), HEADER_CE_SPECVERSION},
    {NAME("HTTP_ES_TRUSTEDAUTH"), HEADER_ES_TRUSTED_AUTH},
    {NAME("HTTP_SEC_FETCH_SITE"), HEADER_FETCH_SITE},
    {NAME("HTTP_CONNECTION_NAME"), HEADER_CONNECTION_NAME},
    {NAME("HTTP_REQUIRES_LEADER"), HEADER_REQUIRES_LEADER},
    {NAME("HTTP_X_FORWARDED_FOR"), HEADER_FORWARDED_FOR},
    {NAME("HTTP_CONTENT_ENCODING"), HEADER_CONTENT_ENCODING},
    {NAME("HTTP_ES_REQUIRELEADER"), HEADER_ES_REQUIRE_LEADER},
    {NAME("HTTP_ES_REQUIREMASTER"), HEADER_ES_REQUIRE_MASTER},
    {NAME("HTTP_ES_RESOLVELINKTO"), HEADER_ES_RESOLVE_LINK_TO},
    {NAME("HTTP_X_FORWARDED_HOST"), HEADER_FORWARDED_HOST},
    {NAME("HTTP_X_FORWARDED_PORT"), HEADER_FORWARDED_PORT},
    {NAME("HTTP_X_REQUESTED_WITH"), HEADER_REQUESTED_WITH},
    {NAME("HTTP_ES_REQUIRESMASTER"), HEADER_ES_REQUIRES_MASTER},
    {NAME("HTTP_ES_RESOLVELINKTOS"), HEADER_ES_RESOLVE_LINK_TOS},
    {NAME("HTTP_X_FORWARDED_PROTO"), HEADER_FORWARDED_PROTO},
    {NAME("HTTP_ES_EXPECTEDVERSION"), HEADER_ES_EXPECTED_VERSION},
    {NAME("HTTP_ES_MINIMUMPOSITION"), HEADER_ES_MINIMUM_POSITION},
    {NAME("HTTP_X_FORWARDED_PREFIX"), HEADER_FORWARDED_PREFIX},
    {NAME("HTTP_GRPC_ACCEPT_ENCODING"), HEADER_RPC_ACCEPT_ENCODING},
    {NAME("HTTP_ACCESS_CONTROL_REQUEST_HEADERS"), HEADER_ASKED_HEADERS},
};

/* Headers that identify the client and its proxies, by their common names. */
static const char *const guarded[HEADERS] = {
    [HEADER_AUTHORIZATION] = "Authorization",
    [HEADER_ES_TRUSTED_AUTH] = "ES-TrustedAuth",
    [HEADER_FORWARDED_FOR] = "X-Forwarded-For",
    [HEADER_FORWARDED_HOST] = "X-Forwarded-Host",
    [HEADER_FORWARDED_PORT] = "X-Forwarded-Port",
    [HEADER_FORWARDED_PREFIX] = "X-Forwarded-Prefix",
    [HEADER_FORWARDED_PROTO] = "X-Forwarded-Proto",
};

#define BIT(header) (UINT64_C(1) << (header))

#define NAMES_WHO (BIT(HEADER_AUTHORIZATION) | BIT(HEADER_ES_TRUSTED_AUTH))
#define NAMES_ADDRESS                                              \
	(BIT(HEADER_FORWARDED_HOST) | BIT(HEADER_FORWARDED_PORT) | \
	    BIT(HEADER_FORWARDED_PREFIX) | BIT(HEADER_FORWARDED_PROTO))

/* A header that was sent. */
struct sent {
	enum request_header header;
	struct slice value;
	bool is_newer;
	bool has_end; /* its list ends with an empty element */
};

/* Headers that came in a certain way, a bit for each. */
struct seen {
	uint64_t once, twice, unlike, ended;
};

static int
compare_name(const void *key, const void *item)
{
	return slice_compare(
	    *(const struct slice *)key, ((const struct known *)item)->name);
}

static bool
find_header(struct slice name, enum request_header *h)
{
	const struct known *found = bsearch(
	    &name, names, ARRAY_SIZE(names), sizeof(names[0]), compare_name);

	if (found != NULL)
		*h = found->header;
	return found != NULL;
}

/*
 * Find a Kurrent-* header by the name of its ES-* header.  ES-TrustedAuth has
 * no other name, since web servers are told to keep that one from clients.
 */
static bool
find_newer_header(struct slice name, enum request_header *h)
{
	char older[MAX_NAME] = OLDER;
	size_t n = sizeof(OLDER) - 1;

	name = slice_from(name, sizeof(NEWER) - 1);
	if (name.n > sizeof(older) - n)
		return false;
	memcpy(older + n, name.p, name.n);
	return find_header(slice(older, n + name.n), h) &&
	       *h != HEADER_ES_TRUSTED_AUTH;
}

/*
 * Trim empty elements off the end of the value.  If nothing is left, the header
 * counts as not sent.
 */
static void
trim_end(struct sent *s)
{
	char last;

	while (s->value.n > 0) {
		last = s->value.p[s->value.n - 1];
		if (last != ',' && last != ' ' && last != '\t')
			return;
		s->has_end = s->has_end || last == ',';
		s->value.n--;
	}
	s->value.p = NULL;
}

/* Read a NAME=value string.  False: nobody here reads that header. */
static bool
read_parameter(struct sent *s, const char *text)
{
	const char *equals = strchr(text, '=');
	struct slice name;

	if (equals == NULL)
		return false;
	name = slice(text, (size_t)(equals - text));
	*s = (struct sent){.value = slice_str(equals + 1),
	    .is_newer = slice_starts(name, NEWER)};
	if (!(s->is_newer ? find_newer_header : find_header)(name, &s->header))
		return false;
	if (guarded[s->header] != NULL && s->header != HEADER_AUTHORIZATION)
		trim_end(s);
	return true;
}

static bool
is_newer(const struct params_info *info, enum request_header h)
{
	return (info->newer & BIT(h)) != 0;
}

/*
 * Join all values of a header; those under its newer name alone, if there are
 * any.
 */
static void
join_values(struct slice *value, struct params_info *info, char *const *envp,
    enum request_header h)
{
	struct buf *b = &info->joined;
	size_t begin = b->n;
	struct sent s;

	for (; *envp != NULL; envp++) {
		if (!read_parameter(&s, *envp) || s.header != h ||
		    s.is_newer != is_newer(info, h))
			continue;
		if (b->n > begin)
			buf_add_str(b, ", ");
		buf_add_slice(b, s.value);
	}
	if (!buf_failed(b))
		*value = slice(b->p + begin, b->n - begin);
}

/*
 * Wipe the passwords among the strings: the request is refused, so nobody reads
 * them.
 */
static void
wipe_passwords(char *const *envp)
{
	struct sent s;

	for (; *envp != NULL; envp++)
		if (read_parameter(&s, *envp) &&
		    s.header == HEADER_AUTHORIZATION)
			explicit_bzero((char *)(uintptr_t)s.value.p, s.value.n);
}

/* Join the values of those headers that may be sent twice. */
static void
join_all(struct slice *values, struct params_info *info, char *const *envp,
    uint64_t twice)
{
	size_t n = 0, i;
	enum request_header h;

	/* Space is reserved at once, so that slices into it stay valid. */
	for (i = 0; envp[i] != NULL; i++)
		n += strlen(envp[i]);
	buf_reserve(&info->joined, n);
	for (h = 0; h < HEADERS; h++)
		if ((twice & BIT(h)) != 0)
			join_values(&values[h], info, envp, h);
}

/*
 * Which headers were sent twice that must not be: one of the two may be
 * somebody else's, see params.h.
 */
static uint64_t
find_ambiguous(const struct seen *seen)
{
	return seen->twice &
	       (NAMES_WHO | seen->ended | (seen->unlike & NAMES_ADDRESS));
}

static void
record_sent(struct slice values[HEADERS], struct params_info *info,
    struct seen *seen, const struct sent *s)
{
	uint64_t bit = BIT(s->header);
	struct slice *value = &values[s->header];

	if ((seen->once & bit) == 0 ||
	    (s->is_newer && !is_newer(info, s->header))) {
		*value = s->value;
	} else if (s->is_newer == is_newer(info, s->header)) {
		seen->twice |= bit;
		if (!slice_eq(*value, s->value))
			seen->unlike |= bit;
	}
	seen->once |= bit;
	seen->ended |= s->has_end ? bit : 0;
	info->newer |= s->is_newer ? bit : 0;
}

void
params_parse(
    struct slice values[HEADERS], struct params_info *info, char *const *envp)
{
	struct seen seen = {0};
	struct sent s;
	size_t i;

	_Static_assert(HEADERS <= 64, "a bit for each");
	memset(values, 0, HEADERS * sizeof(*values));
	info->newer = 0;
	info->twice = NULL;
	buf_reset(&info->joined);
	for (i = 0; envp[i] != NULL; i++)
		if (read_parameter(&s, envp[i]))
			record_sent(values, info, &seen, &s);
	if (seen.twice == 0)
		return;
	for (i = 0; i < HEADERS; i++)
		if ((find_ambiguous(&seen) & BIT(i)) != 0)
			info->twice = guarded[i];
	if ((seen.twice & BIT(HEADER_AUTHORIZATION)) != 0)
		wipe_passwords(envp);
	join_all(values, info, envp, seen.twice & ~NAMES_WHO & ~NAMES_ADDRESS);
}
