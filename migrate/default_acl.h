/*
 * default_acl - keeping closed what was closed at the other server.
 */
#ifndef MIGRATE_DEFAULT_ACL_H
#define MIGRATE_DEFAULT_ACL_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct buf;
struct ctl_http;
struct event_line;
struct store;

/*
 * Metadata or settings that cannot be used might have closed a stream.  Whether
 * an event can be used; if not, the reason is added to why, unless that is
 * NULL.
 */
bool default_acl_fits(const struct event_line *, struct buf *why);

/* Give it data that closes its stream, or all streams, to all but $admins. */
void default_acl_replace(struct event_line *);

/*
 * From version 5 on, Event Store requires an account.  Returns the given
 * $settings, changed to require one for streams without an ACL of their own;
 * the caller frees it.  NULL: they require one already.
 */
char *default_acl_add(struct slice settings);

/*
 * Write such $settings, unless this store has them.  Returns what
 * own_event_write() does, and reports a failure.
 */
enum err default_acl_write(struct store *);

/* Whether $settings name the role for that, which only Rill has. */
bool default_acl_was_written(struct store *);

/*
 * KurrentDB compares names exactly: have this store do so if that is the other
 * server or http is NULL, unless the setting was made here before.  Returns as
 * above.
 */
enum err default_acl_keep_case(struct ctl_http *, struct store *);

/*
 * Warn if the other server requires an account, and this node does not; st
 * NULL: if it would not.
 */
void default_acl_warn(const struct ctl_http *, struct store *st);

/* Warn if stream policies close streams in this store. */
void default_acl_warn_policies(struct store *);

#endif
