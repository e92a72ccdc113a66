/*
 * args - rillctl's command line.
 */
#ifndef RILLCTL_OPTIONS_ARGS_H
#define RILLCTL_OPTIONS_ARGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/accounts/users.h"
#include "store/events/filter.h"

/* What a command may be given. */
#define TAKES_ACCOUNT   1u /* its name and groups */
#define TAKES_STREAM    2u
#define TAKES_FULL      4u
#define TAKES_TO        8u
#define TAKES_JSON      16u
#define TAKES_CONFIG    32u /* it works on the node itself */
#define TAKES_URL       64u /* it is a client */
#define TAKES_EVENT     128u
#define TAKES_COUNT     256u
#define TAKES_FROM      512u
#define TAKES_FOLLOW    1024u
#define TAKES_LOGIN     2048u /* a client with an address of its own */
#define TAKES_CHOICE    4096u /* of what is to be copied */
#define TAKES_ORDER     (1u << 13)
#define TAKES_EXPECT    (1u << 14)
#define TAKES_HARD      (1u << 15)
#define TAKES_ALL       (1u << 16)
#define TAKES_PARTITION (1u << 17)
#define TAKES_EMIT      (1u << 18)
#define TAKES_MODE      (1u << 19) /* of a new projection */
#define TAKES_EMITTED   (1u << 20)
#define TAKES_VOTE      (1u << 21)
#define TAKES_FILTER    (1u << 22) /* of what is to be read */
#define TAKES_ERASURE   (1u << 23)
#define TAKES_RESIDUE   (1u << 24)
#define TAKES_SET_ASIDE (1u << 25)
#define TAKES_FORCE     (1u << 26)
#define TAKES_APPEND    (1u << 27)
#define TAKES_PURGE     (1u << 28)
#define TAKES_BACKUP    (1u << 29) /* it reads a continuous one */
#define TAKES_MOMENT    (1u << 30)
#define TAKES_SUBJECT   (1u << 31) /* whose rights are explained */
#define TAKES_ROWS      (UINT64_C(1) << 32)
#define TAKES_REPAIR    (UINT64_C(1) << 33)
#define TAKES_CHECK     (UINT64_C(1) << 34)
#define TAKES_DISABLED  (UINT64_C(1) << 35)
#define TAKES_NEW_NAME  (UINT64_C(1) << 40) /* of a restored stream */
#define TAKES_REBUILD   (UINT64_C(1) << 41) /* of a read model */
#define TAKES_TIMEOUT   (UINT64_C(1) << 42)
#define TAKES_SOURCE    (UINT64_C(1) << 43) /* how a switch begins */
#define TAKES_FOLDER    (UINT64_C(1) << 44)
#define TAKES_DRY_RUN   (UINT64_C(1) << 45)
#define TAKES_WAY_BACK  (UINT64_C(1) << 46)
#define TAKES_READER    (UINT64_C(1) << 47)
#define TAKES_COPY      (UINT64_C(1) << 48)

#define CTL_ARGS_OPTIONS 128
#define CTL_ARGS_STREAMS 256 /* how often --stream can be given */

struct conf;

#define CTL_ARGS_FIELDS 32 /* of the data, and as many of the metadata */

struct ctl_fields {
	const char *pointers[CTL_ARGS_FIELDS];
	size_t n;
};

struct ctl_option {
	const char *name;  /* NULL: the end of the table */
	const char *value; /* NULL: it takes none */
	enum {
		CTL_FLAG,
		CTL_TEXT,
		CTL_NUMBER,
		CTL_GROUP,
		CTL_STREAM,
		CTL_CONDITION,
		CTL_FIELD
	} kind;
	size_t place;
	uint64_t takes; /* 0: goes with every command */
	const char *about;
};
extern const struct ctl_option ctl_args_options[];

struct ctl_args {
	const struct conf *conf; /* of a command that takes --config */
	char **words;            /* those that are no options, then NULL */
	size_t nwords;
	bool given[CTL_ARGS_OPTIONS]; /* by the option's row */
	const char *action;           /* the command's second word, or NULL */
	const char *subject;          /* see ctl_syntax_subject() */
	struct slice groups[USERS_MAX_GROUPS];
	size_t ngroups; /* of --group */
	const char *streams[CTL_ARGS_STREAMS];
	size_t nstreams;                          /* of --stream */
	struct filter_conditions contains, where; /* each ends with a NUL */
	struct ctl_fields fields, metadata_fields;
	/* NULL: not given. */
	const char *config, *full_name, *to, *partition, *cert, *key;
	const char *url, *user, *passfile, *cacert, *type, *id, *since, *reader;
	const char *until, *index, *category, *tag, *reason, *everywhere, *data;
	const char *export, *timeline, *folder, *value;
	const char *token_file, *token_command, *of_account, *of_token;
	int64_t expect;               /* -2: any version */
	int64_t from, count, timeout; /* -1: not given */
	bool full, lines, json, bytes, backwards, follow, verify, dry_run;
	bool with_copies, with_groups, closed, skip_oversized, help, version;
	bool ahead, rows, check, copy, cancel, no_wait, no_way_back;
	bool hard, all, emit, track, once, disabled, with_streams, no_vote;
	bool remove, force, append, remove_set_aside, personal;
	bool works_offline; /* the command needs no running node */
	bool needs_no_node; /* nor any node's settings */
	bool is_completing; /* be quick, and ask for no password */
};

/*
 * Read it; it is reordered, and all points into it.  False: something in it is
 * wrong, and standard error says what.  A second, different value for an option
 * is wrong, but for --group, --stream, conditions and fields, which add up, and
 * for those that name the node and the account: there the last one counts, with
 * a notice.
 */
bool ctl_args_read(struct ctl_args *, int argc, char **argv);

/* An option's value, else that of a variable.  NULL: none, or it is empty. */
const char *ctl_args_or_variable(const char *option, const char *variable);

bool ctl_args_has(const struct ctl_args *, const char *option);

/* An option that was given, but that a command does not take; or NULL. */
const char *ctl_args_misfit(const struct ctl_args *, uint64_t takes);

#endif
