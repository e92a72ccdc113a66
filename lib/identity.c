#include "config.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/identity.h"

#define KIND_ANYBODY 0
#define KIND_USER    1
#define KIND_SERVER  2
#define KIND_BARRED  3

#define LENGTH_SIZE 2

struct identity {
	atomic_uint references;
	bool is_projection;
	size_t n;
	unsigned char roles[]; /* as they are encoded */
};

/* These two have no roles, are never freed, and are known by their address. */
static const struct identity server = {.n = 0};
static const struct identity barred = {.n = 0};

static bool
is_allocated(const struct identity *id)
{
	return id != NULL && id != &server && id != &barred;
}

static struct identity *
allocate(size_t n)
{
	struct identity *id = xmalloc(sizeof(*id) + n);

	atomic_init(&id->references, 1);
	id->is_projection = false;
	id->n = n;
	return id;
}

static unsigned char *
put_role(unsigned char *p, struct slice role)
{
	p[0] = (unsigned char)(role.n >> 8);
	p[1] = (unsigned char)role.n;
	memcpy(p + LENGTH_SIZE, role.p, role.n);
	return p + LENGTH_SIZE + role.n;
}

static bool
is_in_any_case(struct slice a, struct slice b)
{
	return a.n == b.n && strncasecmp(a.p, b.p, a.n) == 0;
}

static bool
imitates(struct slice group, const char *built_in)
{
	return is_in_any_case(group, slice_str(built_in)) &&
	       !slice_is(group, built_in);
}

bool
identity_is_token_name(struct slice name)
{
	const struct slice prefix = slice_str(IDENTITY_TOKEN);

	return name.n >= prefix.n &&
	       is_in_any_case(slice(name.p, prefix.n), prefix);
}

static bool
is_left_out(const struct identity_parts *parts, struct slice group)
{
	return group.n == 0 || identity_is_token_name(group) ||
	       (parts->is_exact && (imitates(group, IDENTITY_ADMINS) ||
				       imitates(group, IDENTITY_OPS)));
}

enum err
identity_new(struct identity **out, const struct identity_parts *parts)
{
	size_t i, n = 1 + LENGTH_SIZE + parts->login.n;
	struct identity *id;
	unsigned char *p;

	if (parts->login.n == 0)
		return ERR_INVALID;
	for (i = 0; i < parts->ngroups && n <= IDENTITY_MAX_SIZE; i++)
		n += LENGTH_SIZE + parts->groups[i].n;
	if (n > IDENTITY_MAX_SIZE)
		return ERR_TOO_LARGE;
	id = allocate(n - 1);
	p = put_role(id->roles, parts->login);
	for (i = 0; i < parts->ngroups; i++)
		if (!is_left_out(parts, parts->groups[i]))
			p = put_role(p, parts->groups[i]);
	id->n = (size_t)(p - id->roles);
	*out = id;
	return ERR_OK;
}

/*
 * An identity never changes, so pointers to it are const; only its count of
 * references does.
 */
static struct identity *
counted(const struct identity *id)
{
	return (struct identity *)(uintptr_t)id;
}

struct identity *
identity_keep(const struct identity *id)
{
	if (is_allocated(id))
		atomic_fetch_add(&counted(id)->references, 1);
	return counted(id);
}

void
identity_free(struct identity **idp)
{
	struct identity *id = *idp;

	*idp = NULL;
	if (!is_allocated(id))
		return;
	if (atomic_fetch_sub(&id->references, 1) == 1)
		free(id);
}

const struct identity *
identity_server(void)
{
	return &server;
}

bool
identity_is_server(const struct identity *id)
{
	return id == &server;
}

const struct identity *
identity_barred(void)
{
	return &barred;
}

bool
identity_is_barred(const struct identity *id)
{
	return id == &barred;
}

bool
identity_is_signed_in(const struct identity *id)
{
	return id != NULL && id->n > 0;
}

/* Take the first role off what is encoded; false: there is none. */
static bool
take_role(struct slice *rest, struct slice *role)
{
	const unsigned char *p = (const unsigned char *)rest->p;
	size_t n;

	if (rest->n < LENGTH_SIZE)
		return false;
	n = (size_t)p[0] << 8 | p[1];
	if (rest->n - LENGTH_SIZE < n)
		return false;
	*role = slice(p + LENGTH_SIZE, n);
	*rest = slice_from(*rest, LENGTH_SIZE + n);
	return true;
}

static struct slice
roles_of(const struct identity *id)
{
	return id == NULL ? slice(NULL, 0) : slice(id->roles, id->n);
}

bool
identity_role(const struct identity *id, size_t i, struct slice *role)
{
	struct slice rest = roles_of(id);

	while (take_role(&rest, role))
		if (i-- == 0)
			return true;
	return false;
}

bool
identity_next_role(const struct identity *id, size_t *at, struct slice *role)
{
	struct slice rest = roles_of(id);

	if (*at == rest.n)
		return false;
	rest = slice_from(rest, *at);
	if (!take_role(&rest, role))
		return false;
	*at += LENGTH_SIZE + role->n;
	return true;
}

struct slice
identity_login(const struct identity *id)
{
	struct slice login;

	return identity_role(id, 0, &login) ? login : slice("", 0);
}

bool
identity_has_role(const struct identity *id, struct slice role)
{
	struct slice rest = roles_of(id), own;

	while (take_role(&rest, &own))
		if (is_in_any_case(own, role))
			return true;
	return false;
}

bool
identity_has_exact_role(const struct identity *id, struct slice role)
{
	struct slice rest = roles_of(id), own;

	while (take_role(&rest, &own))
		if (slice_eq(own, role))
			return true;
	return false;
}

bool
identity_is_admin(const struct identity *id)
{
	return identity_has_role(id, slice_str(IDENTITY_ADMINS));
}

bool
identity_is_operator(const struct identity *id)
{
	return identity_is_admin(id) ||
	       identity_has_role(id, slice_str(IDENTITY_OPS));
}

struct identity *
identity_of_projection(const struct identity *maker)
{
	struct slice roles = roles_of(maker);
	struct identity *id = allocate(roles.n);

	if (roles.n > 0)
		memcpy(id->roles, roles.p, roles.n);
	id->is_projection = true;
	return id;
}

bool
identity_is_projection(const struct identity *id)
{
	return id != NULL && id->is_projection;
}

void
identity_encode(struct buf *b, const struct identity *id)
{
	char kind = KIND_USER;

	if (identity_is_server(id))
		kind = KIND_SERVER;
	else if (identity_is_barred(id))
		kind = KIND_BARRED;
	else if (roles_of(id).n == 0)
		kind = KIND_ANYBODY;
	buf_add_char(b, kind);
	buf_add_slice(b, roles_of(id));
}

size_t
identity_size(const struct identity *id)
{
	return 1 + roles_of(id).n;
}

/* Roles without a rest, none of them empty. */
static bool
are_roles(struct slice rest)
{
	struct slice role;

	while (take_role(&rest, &role))
		if (role.n == 0)
			return false;
	return rest.n == 0;
}

enum err
identity_decode(struct identity **out, struct slice s)
{
	struct slice roles;
	struct identity *id;

	if (s.n == 0 || s.n > IDENTITY_MAX_SIZE)
		return ERR_CORRUPT;
	roles = slice_from(s, 1);
	if (s.p[0] == KIND_USER) {
		if (roles.n == 0 || !are_roles(roles))
			return ERR_CORRUPT;
		id = allocate(roles.n);
		memcpy(id->roles, roles.p, roles.n);
		*out = id;
		return ERR_OK;
	}
	if (roles.n > 0 || (unsigned char)s.p[0] > KIND_BARRED)
		return ERR_CORRUPT;
	*out = s.p[0] == KIND_ANYBODY
		   ? NULL
		   : counted(s.p[0] == KIND_SERVER ? &server : &barred);
	return ERR_OK;
}
