#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/auth/external_roles.h"
#include "fcgi/auth/projection_owner.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/access/own_rights.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define ACCOUNT "$account"
#define TRUSTED "$trusted"
#define BEFORE  "$before"
#define ANYBODY "$anybody"
#define RIGHTS  "$rights"

static void
add_part(struct buf *b, struct slice part)
{
	buf_add_char(b, ';');
	uri_escape(b, part);
}

void
projection_owner_print(struct buf *b, const struct request *r)
{
	struct slice role;
	size_t at = 0;

	if (!identity_is_signed_in(r->who)) {
		buf_add_str(b, ANYBODY);
	} else if (r->account.number != EVENT_NUMBER_NONE) {
		buf_add_str(b, ACCOUNT ";");
		buf_add_int(b, r->account.number);
		add_part(b, identity_login(r->who));
	} else {
		buf_add_str(b, TRUSTED);
		while (identity_next_role(r->who, &at, &role))
			add_part(b, role);
	}
}

bool
projection_owner_is_trusted(struct slice text)
{
	return slice_starts(text, TRUSTED ";");
}

/* The parsed text; its parts point into the buffer. */
struct parts {
	struct slice kind;
	int64_t since; /* a number or a position */
	struct slice *roles;
	size_t n;
	struct buf buffer;
};

/* Read up to the next semicolon.  False: nothing is left. */
static bool
next_part(struct slice *rest, struct slice *part)
{
	if (rest->p == NULL)
		return false;
	*part = slice_take(rest, ';');
	return true;
}

/* As many as the kind wants: a number if it may be an account, then roles. */
static enum err
read_parts(struct parts *p, struct slice text)
{
	struct slice part;
	bool has_number;
	size_t i, n = 1;

	if (!next_part(&text, &p->kind))
		return ERR_INVALID;
	has_number = !slice_is(p->kind, TRUSTED) && !slice_is(p->kind, RIGHTS);
	if (slice_is(p->kind, ANYBODY))
		return text.p == NULL ? ERR_OK : ERR_INVALID;
	if (has_number &&
	    (!next_part(&text, &part) || !header_number(part, &p->since)))
		return ERR_INVALID;
	if (!buf_reserve(&p->buffer, text.n + 1))
		return ERR_NO_MEMORY;
	for (i = 0; i < text.n; i++)
		n += text.p[i] == ';';
	p->roles = xcalloc(n, sizeof(*p->roles));
	while (next_part(&text, &part))
		if (!uri_unescape(&p->buffer, part, &p->roles[p->n++]))
			return ERR_INVALID;
	if (slice_is(p->kind, RIGHTS))
		return ERR_OK;
	/* Other names that begin with $ are the system's groups. */
	return p->n == 0 || p->roles[0].n == 0 ||
		       (p->roles[0].p[0] == '$' &&
			   !identity_is_token_name(p->roles[0]) &&
			   !slice_is(p->roles[0], IDENTITY_INSECURE))
		   ? ERR_INVALID
		   : ERR_OK;
}

struct search {
	const struct parts *parts;
	struct account *account; /* NULL: there is none */
	bool never_existed;      /* and there has never been one */
};

static bool
is_later(const struct search *s, const struct event *ev)
{
	return slice_is(s->parts->kind, ACCOUNT)
		   ? ev->number > s->parts->since
		   : ev->position > (uint64_t)s->parts->since;
}

/*
 * Whether the account was created after the text: then an earlier one with this
 * login was deleted.  At most a page of its later events is scanned.
 */
static enum err
find_successor(struct txn *tx, struct search *s, bool *is)
{
	char name[NAME_MAX_ACCOUNT];
	struct stream st;
	struct stream_range range;
	struct page *pg;
	const struct event *ev;
	size_t i;
	enum err e =
	    stream_lookup(tx, account_stream(name, s->parts->roles[0]), &st);

	if (e != ERR_OK)
		return e;
	range = (struct stream_range){st.first, st.last};
	if (slice_is(s->parts->kind, ACCOUNT) && s->parts->since >= range.from)
		range.from = MIN(s->parts->since, range.to) + 1;
	if (range.to - range.from >= PAGE_MAX_EVENTS)
		range.from = range.to - PAGE_MAX_EVENTS + 1;
	pg = page_new();
	e = stream_page(tx, &st, &range, pg);
	*is = slice_is(s->parts->kind, ACCOUNT) &&
	      st.settings.truncate_before > s->parts->since;
	for (i = 0; e == ERR_OK && i < page_count(pg); i++) {
		ev = &page_entry(pg, i)->event;
		*is = *is ||
		      (is_later(s, ev) && slice_is(ev->type, "$UserCreated"));
	}
	page_free(&pg);
	return e;
}

static enum err
search_account(struct txn *tx, void *arg)
{
	char name[NAME_MAX_ACCOUNT];
	struct search *s = arg;
	struct slice login = s->parts->roles[0];
	struct stream st;
	bool has_successor = false;
	enum err e;

	account_free(&s->account);
	s->never_existed = false;
	e = account_lookup(tx, login, &s->account);
	if (e == ERR_OK)
		e = find_successor(tx, s, &has_successor);
	else if (e == ERR_NO_STREAM && login.n <= NAME_MAX_LOGIN)
		s->never_existed =
		    stream_lookup(tx, account_stream(name, login), &st) ==
			ERR_NO_STREAM &&
		    st.last == EVENT_NUMBER_NONE;
	return has_successor ? ERR_NO_STREAM : e;
}

static enum err
read_roles(struct projection_owner *m, const struct server *server,
    const struct parts *p)
{
	const struct identity_parts parts = {
	    .login = p->roles[0], .groups = p->roles + 1, .ngroups = p->n - 1};
	const enum err e = identity_new(&m->who, &parts);

	return e == ERR_OK ? external_roles_screen_stored(server, &m->who) : e;
}

static enum err
read_rights(struct projection_owner *m, const struct parts *p)
{
	json_t *roles = json_array();
	struct own_rights rights;
	size_t i;
	enum err e;

	for (i = 0; i < p->n; i++)
		json_array_append_new(
		    roles, json_stringn(p->roles[i].p, p->roles[i].n));
	if ((e = own_rights_init(&rights, roles, 0)) == ERR_OK) {
		m->who = identity_keep(rights.who);
		own_rights_fini(&rights);
	}
	json_decref(roles);
	return e;
}

static enum err
find_account(struct projection_owner *m, const struct server *server,
    const struct parts *p)
{
	struct search s = {.parts = p};
	enum err e = transaction_read(server->store, search_account, &s);

	if (e == ERR_OK && s.account->is_disabled)
		e = ERR_NO_STREAM;
	if (e == ERR_OK) {
		m->mark = s.account->mark;
		e = account_identity(s.account, &m->who);
	} else if (e == ERR_NO_STREAM && s.never_existed &&
		   slice_is(p->kind, BEFORE) &&
		   server->conf->trusted_auth.n > 0) {
		e = read_roles(m, server, p);
	}
	account_free(&s.account);
	return e == ERR_CORRUPT ? ERR_NO_STREAM : e;
}

static enum err
find_owner(struct projection_owner *m, const struct server *server,
    const struct parts *p)
{
	if (slice_is(p->kind, ANYBODY))
		return ERR_OK;
	if (slice_is(p->kind, TRUSTED))
		return read_roles(m, server, p);
	if (slice_is(p->kind, RIGHTS))
		return read_rights(m, p);
	if (slice_is(p->kind, ACCOUNT) || slice_is(p->kind, BEFORE))
		return find_account(m, server, p);
	return ERR_INVALID;
}

enum err
projection_owner_find(
    struct projection_owner *m, const struct server *server, struct slice text)
{
	struct parts p = {.n = 0};
	enum err e = read_parts(&p, text);

	*m = (struct projection_owner){.mark.number = EVENT_NUMBER_NONE};
	if (e == ERR_OK)
		e = find_owner(m, server, &p);
	buf_fini(&p.buffer);
	free(p.roles);
	return e;
}

enum err
projection_owner_is_caller(const struct request *r, struct slice text, bool *is)
{
	struct projection_owner m;
	enum err e = projection_owner_find(&m, r->server, text);

	*is = e == ERR_OK && m.who != NULL && r->who != NULL &&
	      slice_eq(identity_login(m.who), identity_login(r->who)) &&
	      (m.mark.number == EVENT_NUMBER_NONE) ==
		  (r->account.number == EVENT_NUMBER_NONE);
	identity_free(&m.who);
	return e;
}
