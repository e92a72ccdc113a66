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
 * From version 5 on Event Store lets nobody in without an account.  Have
 * $settings say the same for streams that have no list of their own.
 *
 * The text of such settings, made of others; the caller frees it.  NULL: these
 * say so already.
 */
char *default_acl_add(struct slice settings);

/*
 * Write them if those that are here do not say so.  Returns what
 * own_event_write() does; the user has been told why.
 */
enum err default_acl_write(struct store *);

/*
 * KurrentDB compares names exactly: have this store do so if that is the other
 * server or http is NULL, unless the setting was made here before.  Returns as
 * above.
 */
enum err default_acl_keep_case(struct ctl_http *, struct store *);

/*
 * Say so if the other server lets nobody in without an account, and this node
 * does; st NULL: if it would.
 */
void default_acl_warn(const struct ctl_http *, struct store *st);

/* Say so if stream policies close streams in this store. */
void default_acl_warn_policies(struct store *);

#endif
