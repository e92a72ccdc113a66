#include "config.h"

#include <assert.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/settings/env_overrides.h"
#include "lib/json/json.h"

/* Variables that Kubernetes and Docker links make of a service's name. */
static const char *const service_links[] = {"*_SERVICE_HOST=*",
    "*_SERVICE_PORT=*", "*_SERVICE_PORT_*=*", "*_PORT=tcp://*",
    "*_PORT_[0-9]*_TCP*=*", NULL};

static bool
is_kind(const struct override *o, enum setting_kind kind)
{
	return o->match.row != NULL && o->match.row->kind == kind;
}

static bool
is_bool_word(const char *text)
{
	return strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0;
}

static bool
is_text(const struct override *o)
{
	return is_kind(o, SETTING_TEXT) || is_kind(o, SETTING_OPTIONAL) ||
	       is_kind(o, SETTING_LIST) || is_kind(o, SETTING_SECRET);
}

static void
resolve_reference(struct override *o)
{
	const size_t n = strlen(o->value), start = strlen("${env:");

	if (o->match.row == NULL || is_kind(o, SETTING_IGNORED) ||
	    fnmatch("${env:?*}", o->value, 0) != 0)
		return;
	o->variable =
	    arena_printf("%.*s", (int)(n - start - 1), o->value + start);
	if ((o->value = getenv(o->variable)) == NULL)
		console_die("%s refers to the variable %s, which is not set",
		    o->label, o->variable);
}

void
overrides_add(struct overrides *all, struct override o)
{
	struct slice trimmed;

	o.match = setting_table_find(o.name);
	resolve_reference(&o);
	trimmed = slice_trim(slice_str(o.value));
	if (!is_kind(&o, SETTING_SECRET))
		o.value = arena_printf("%.*s", (int)trimmed.n, trimmed.p);
	if (*o.value == '\0' && !is_kind(&o, SETTING_OPTIONAL) &&
	    !is_kind(&o, SETTING_LIST))
		return;
	if (is_kind(&o, SETTING_PORT) && strcmp(o.value, "0") == 0)
		o.value = "";
	if (all->n == OVERRIDES_MAX)
		console_die("%s: there are more than %d settings", o.label,
		    OVERRIDES_MAX);
	all->items[all->n++] = o;
}

/*
 * After a switch, the next word may be rill's DATA.  The table does not say
 * which of the settings that never act are switches, but their names do.
 */
static bool
is_value_of(const struct override *o, const char *next)
{
	static const char switches[] =
	    "@(always|disable|enable|fault|optimize|reduce|skip|start|"
	    "telemetry|unsafe|use|*enabled|*requests|*attempts)*";

	if (next == NULL ||
	    (next[0] == '-' && (next[1] < '0' || next[1] > '9')))
		return false;
	return is_bool_word(next) || (!is_kind(o, SETTING_BOOL) &&
					 fnmatch(switches, o->name,
					     FNM_EXTMATCH | FNM_CASEFOLD) != 0);
}

int
overrides_add_flag(struct overrides *all, const char *word, const char *next)
{
	size_t n = strcspn(word, "=");
	bool has_sign =
	    word[n] == '\0' && n > 2 && strchr("+-", word[n - 1]) != NULL;
	struct override o = {FROM_FLAG,
	    .label = arena_printf("%.*s", (int)n - has_sign, word),
	    .value = "true"};

	o.name = setting_table_strip_root(o.label + strspn(o.label, "-/"));
	o.match = setting_table_find(o.name);
	if (word[n] == '=')
		o.value = word + n + 1;
	else if (has_sign)
		o.value = word[n - 1] == '+' ? "true" : "false";
	else if (is_value_of(&o, next))
		o.value = next;
	else if (is_text(&o))
		console_die("%s needs a value", word);
	overrides_add(all, o);
	return o.value == next ? 2 : 1;
}

static void
add_variable(
    struct overrides *all, const char *entry, enum override_source source)
{
	size_t i, n = strcspn(entry, "=");
	struct override o = {
	    source, .label = arena_printf("%.*s", (int)n, entry)};

	for (i = 0; service_links[i] != NULL; i++)
		if (fnmatch(service_links[i], entry, 0) == 0)
			return;
	o.name = o.label + strcspn(o.label, "_:") + 1;
	o.value = entry + n + (entry[n] == '=');
	overrides_add(all, o);
}

void
overrides_add_environment(struct overrides *all)
{
	size_t i;

	for (i = 0; environ[i] != NULL; i++)
		if (strncasecmp(environ[i], "EVENTSTORE_", 11) == 0)
			add_variable(all, environ[i], FROM_EVENTSTORE);
		else if (fnmatch("KURRENTDB[_:]*", environ[i], FNM_CASEFOLD) ==
			 0)
			add_variable(all, environ[i], FROM_KURRENTDB);
}

void
overrides_add_kestrel_variables(struct overrides *all)
{
	struct override o = {.source = FROM_KESTREL};
	char **entry;

	for (entry = environ; *entry != NULL; entry++) {
		o.label =
		    arena_printf("%.*s", (int)strcspn(*entry, "="), *entry);
		if (fnmatch("?(ASPNETCORE_|DOTNET_)Kestrel@(__|:)*", o.label,
			FNM_EXTMATCH | FNM_CASEFOLD) != 0 ||
		    (o.value = getenv(o.label)) == NULL)
			continue;
		o.name = strcasestr(o.label, "Kestrel");
		overrides_add(all, o);
	}
}

/* An empty value leaves synonyms alone: they were settings of their own. */
static bool
is_removed(const struct overrides *all, const struct override *o)
{
	const struct override *e;

	for (e = all->items; e < all->items + all->n; e++)
		if (*e->value == '\0' && e->match.row == o->match.row &&
		    e->match.index == o->match.index &&
		    (e->match.item == 0 || e->match.item == o->match.item) &&
		    (e == o || e->source > o->source))
			return true;
	return false;
}

void
overrides_finish(struct overrides *all)
{
	bool removed[OVERRIDES_MAX] = {false};
	size_t i, kept = 0;

	for (i = 0; i < all->n; i++) {
		const struct override *o = &all->items[i];

		if (o->source == FROM_EVENTSTORE || o->source == FROM_KURRENTDB)
			unsetenv(o->label);
		if (o->variable != NULL && is_kind(o, SETTING_SECRET))
			unsetenv(o->variable);
		removed[i] = is_removed(all, o);
		if (removed[i] && *o->value != '\0')
			console_print("%s is overridden by an empty value or 0",
			    o->label);
	}
	for (i = 0; i < all->n; i++)
		if (!removed[i])
			all->items[kept++] = all->items[i];
	all->n = kept;
}

/*
 * --what-if must not change what it checks.  A wrong value has to be refused.
 */
bool
override_is_kurrentdbs(const struct override *o)
{
	const struct slice names =
	    slice_str(o->match.row != NULL ? o->match.row->names : "");

	if (slice_is(names, "WhatIf"))
		return strcasecmp(o->value, "true") != 0 &&
		       strcasecmp(o->value, "false") != 0;
	return o->match.row != NULL &&
	       (o->source == FROM_FLAG ||
		   (!slice_starts(names, "Kestrel:") &&
		       !slice_starts(names, "OpenTelemetry:")));
}

size_t
overrides_count_known(const struct overrides *all)
{
	size_t i, n = 0;

	for (i = 0; i < all->n; i++)
		n += override_is_kurrentdbs(&all->items[i]);
	return n;
}

bool
overrides_have_source(const struct overrides *all, enum override_source source)
{
	size_t i;

	for (i = 0; i < all->n; i++)
		if (all->items[i].source == source)
			return true;
	return false;
}

bool
overrides_are_v5(const struct overrides *all)
{
	static const char *const later[] = {"Insecure", "DisableTls", "Dev",
	    "CertificateFile", "TrustedRootCertificatesPath",
	    "DefaultAdminPassword", "AllowAnonymousStreamAccess", NULL};
	bool is_old =
	    overrides_number(all, "ClusterGossipPort", 0) == 2112 ||
	    strstr(overrides_text(all, "GossipSeed", ""), ":2112") != NULL;
	size_t i;

	for (i = 0; later[i] != NULL; i++)
		if (overrides_get(all, later[i]) != NULL)
			return false;
	for (i = 0; i < all->n; i++)
		is_old |= all->items[i].match.is_v5;
	return is_old && !overrides_have_source(all, FROM_KURRENTDB);
}

/* The later source wins, then the newer name, then the later mention. */
static const struct override *
find_winner(const struct overrides *all, struct setting_match m)
{
	const struct override *o, *best = NULL;
	bool has_synonyms = m.row->kind < SETTING_IGNORED;

	for (o = all->items; o < all->items + all->n; o++) {
		if (o->match.row != m.row || o->match.item != m.item ||
		    (!has_synonyms && o->match.index != m.index))
			continue;
		if (best == NULL || o->source > best->source ||
		    (o->source == best->source &&
			o->match.index <= best->match.index))
			best = o;
	}
	return best;
}

/* Each item of a list is overridden by itself.  NULL: m was the last. */
static const struct override *
next_item(const struct overrides *all, struct setting_match m)
{
	const struct override *o, *next = NULL;

	for (o = all->items; o < all->items + all->n; o++)
		if (o->match.row == m.row && o->match.item > m.item &&
		    (next == NULL || o->match.item < next->match.item))
			next = o;
	return next != NULL ? find_winner(all, next->match) : NULL;
}

/* As in .NET, a list in one piece wins over items from any source. */
const struct override *
overrides_get(const struct overrides *all, const char *name)
{
	struct setting_match m = setting_table_find(name);
	const struct override *whole;

	assert(m.row != NULL);
	m.item = 0;
	whole = find_winner(all, m);
	return whole != NULL ? whole : next_item(all, m);
}

/* .NET also takes hexadecimal numbers, but no octal ones. */
static long long
parse_number(const char *text, char **end)
{
	return strtoll(text, end, strncasecmp(text, "0x", 2) == 0 ? 16 : 10);
}

static const char *
shown_value(const struct override *o)
{
	return is_kind(o, SETTING_SECRET) ? "(hidden)" : o->value;
}

static bool
is_harmless(const struct override *o)
{
	return o->match.row->harmless != NULL &&
	       strcasecmp(o->value, o->match.row->harmless) == 0;
}

/* NULL: nothing is wrong with its value. */
static const char *
check_value(const struct override *o)
{
	const struct setting *row = o->match.row;
	char *end;
	long long n = parse_number(o->value, &end);

	if (!json_utf8_valid(slice_str(o->value)))
		return "the value is not UTF-8";
	if (row->kind == SETTING_BOOL && !is_bool_word(o->value))
		return "expected true or false";
	if (row->kind == SETTING_PORT && (*end != '\0' || n < 1 || n > 65535))
		return "expected a port from 1 to 65535";
	if (row->kind == SETTING_NUMBER &&
	    (*end != '\0' || n < INT_MIN || n > INT_MAX))
		return "expected a whole number of at most 32 bits";
	if (row->kind == SETTING_REFUSED && !is_harmless(o))
		return row->note;
	return NULL;
}

static bool
report_known(const struct overrides *all, const struct override *o)
{
	const struct override *winner = overrides_get(all, o->name);
	const char *problem;

	if (winner != NULL && winner->match.item > 0)
		winner = find_winner(all, o->match);
	assert(winner != NULL);
	problem = winner == o ? check_value(o) : NULL;
	if (problem != NULL)
		console_error("%s=%s: %s", o->label, shown_value(o), problem);
	else if (winner != o)
		console_print(
		    "%s is overridden by %s", o->label, winner->label);
	else if (o->match.row->warns && !is_harmless(o))
		console_warn("WARNING: %s has no meaning in Rill: %s", o->label,
		    o->match.row->note);
	else if (is_kind(o, SETTING_IGNORED))
		console_print("%s has no meaning in Rill: %s", o->label,
		    o->match.row->note);
	else
		console_print("using %s=%s", o->label, shown_value(o));
	return problem == NULL;
}

/* Its value is not shown, since it might be a password. */
static bool
report_unknown(const struct override *o, bool is_allowed)
{
	const char *similar = setting_table_suggest(o->name);

	if (is_allowed)
		console_warn(
		    "%s has no meaning in Rill, and is ignored", o->label);
	else if (similar != NULL)
		console_error(
		    "unknown option %s; did you mean %s?", o->label, similar);
	else if (o->source == FROM_FLAG)
		console_error("unknown option %s; see --help", o->label);
	else
		console_error("unknown option %s; remove it, or set "
			      "KURRENTDB_ALLOW_UNKNOWN_OPTIONS=true",
		    o->label);
	return is_allowed;
}

static bool
is_dangerous_typo(const struct override *o)
{
	const char *similar = setting_table_suggest(o->name);
	const struct setting *row =
	    similar != NULL ? setting_table_find(similar).row : NULL;

	return row != NULL && row->kind != SETTING_IGNORED && !row->is_minor;
}

/* KurrentDB does not check sections, and up to 21 it checked no variables. */
static bool
is_tolerated(const struct override *o)
{
	return (o->match.is_nested || o->source == FROM_EVENTSTORE) &&
	       !is_dangerous_typo(o);
}

void
overrides_check(const struct overrides *all)
{
	bool is_lenient = overrides_bool(all, "AllowUnknownOptions", false);
	bool are_valid = true;
	const struct override *o;

	for (o = all->items; o < all->items + all->n; o++)
		if (o->match.row != NULL)
			are_valid &= report_known(all, o);
		else
			are_valid &=
			    report_unknown(o, is_lenient || is_tolerated(o));
	if (!are_valid)
		console_die("the node cannot start with these settings");
}

/* An application's EVENTSTORE_URL must not keep its developer's node down. */
void
overrides_check_strays(const struct overrides *all)
{
	const struct override *o;

	for (o = all->items; o < all->items + all->n; o++)
		if (o->match.row == NULL &&
		    !report_unknown(
			o, o->source != FROM_FLAG && !is_dangerous_typo(o)))
			exit(EXIT_FAILURE);
}

const char *
overrides_text(
    const struct overrides *all, const char *name, const char *otherwise)
{
	const struct override *o = overrides_get(all, name);
	const char *text = o != NULL ? o->value : otherwise;

	while (o != NULL && o->match.item > 0 &&
	       (o = next_item(all, o->match)) != NULL) {
		text = arena_printf("%s,%s", text, o->value);
		if (strlen(text) > OVERRIDES_MAX_TEXT)
			console_die("%s: the list is longer than %d bytes",
			    o->label, OVERRIDES_MAX_TEXT);
	}
	return text;
}

bool
overrides_bool(const struct overrides *all, const char *name, bool otherwise)
{
	const struct override *o = overrides_get(all, name);

	return o != NULL ? strcasecmp(o->value, "true") == 0 : otherwise;
}

int
overrides_number(const struct overrides *all, const char *name, int otherwise)
{
	const struct override *o = overrides_get(all, name);

	return o != NULL ? (int)parse_number(o->value, NULL) : otherwise;
}

void
overrides_refuse(const struct overrides *all, const char *name, const char *why)
{
	const struct override *o = overrides_get(all, name);

	assert(o != NULL);
	if (o->match.item > 0)
		console_die("%s and the list's other items (%s): %s", o->label,
		    overrides_text(all, name, ""), why);
	console_die("%s=%s: %s", o->label, shown_value(o), why);
}
