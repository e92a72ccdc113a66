/*
 * definition - a user-defined index: a filter and fields, in JavaScript.
 *
 * If lib/javascript can run all its functions, it is *compiled*, and the store
 * keeps it up to date.  Otherwise it is *computed*, by rill-projector.
 * docs/user-indexes.md says what they are for.
 */
#ifndef STORE_INDEX_USER_DEFINITION_H
#define STORE_INDEX_USER_DEFINITION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/javascript/function.h"
#include "store/access/own_rights.h"

#define USER_INDEX_MAX_NAME   900 /* bytes; of a field's name too */
#define USER_INDEX_MAX_FIELDS 64
#define USER_INDEX_MAX_SOURCE 65536 /* bytes of all its functions */

/* The numbers are those of gRPC. */
enum field_type {
	FIELD_STRING = 1,
	FIELD_DOUBLE,
	FIELD_INT32 = 4,
	FIELD_INT64
};

struct index_field {
	struct slice name;
	enum field_type type;
	struct js_function *selector; /* of a compiled index */
};

struct user_index {
	json_t
	    *definition; /* name, filter and fields, as KurrentDB prints them */
	struct slice name;
	struct js_function *filter; /* of a compiled index; NULL: none */
	struct index_field *fields;
	size_t nfields;
	bool is_compiled;

	/* What registry.h adds. */
	uint64_t id; /* of its rule in the table: even, unlike that of a tag */
	uint64_t created; /* the position of that event, which begins a fill */
	bool is_started;
	/*
	 * Its author was no administrator.  Computed functions can remember one
	 * event and reveal it by another, so its readers need the right to
	 * $all.
	 */
	bool is_restricted;
	/* With which it reads.  NULL, and all zero: those of $admins. */
	json_t *roles;
	struct own_rights rights;
	bool has_external_roles; /* a token or a proxy gave them */
};

/* Whether its events must pass screen.h. */
static inline bool
user_index_is_limited(const struct user_index *x)
{
	return x->roles != NULL;
}

/* Whether appends keep it up to date.  They wait for no check of rights. */
static inline bool
user_index_is_live(const struct user_index *x)
{
	return x->is_compiled && x->is_started && !user_index_is_limited(x);
}

/*
 * Read a definition, which is borrowed.  Capitals and underscores in the names
 * of its members do not matter.  Returns NULL, or a sentence that says what is
 * wrong.  Call user_index_fini() in either case.
 */
const char *user_index_init(struct user_index *, json_t *definition);
void user_index_fini(struct user_index *);

/*
 * For a new index: a sentence if a function tests for equality with an integer
 * that JavaScript rounds, and so cannot tell from its neighbours.  Else NULL.
 */
const char *user_index_check_literals(const struct user_index *);

/* A member of such a document, borrowed; NULL if it is missing or null. */
json_t *user_index_member(json_t *object, const char *lower_case_name);

/* Likewise returns NULL or a sentence. */
const char *user_index_check_name(struct slice);

#endif
