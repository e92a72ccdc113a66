#include "config.h"

#include "store/access/access.h"
#include "store/access/queries.h"
#include "store/events/filter.h"
#include "store/groups/disclosure.h"
#include "store/groups/feed.h"
#include "store/index/user/screen.h"

static enum err
check_readable(const struct group_feed *f, struct slice name)
{
	struct stream unused;
	const enum err e = access_lookup(f->tx, f->who, name, &unused);

	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* One that is missing may be created with any rights. */
static enum err
check_user_index(const struct group_feed *f, struct slice name_and_values)
{
	struct user_indexes *all;
	const struct user_index *x;
	enum err e = user_indexes_get(f->tx, &all);

	if (e == ERR_OK) {
		x = user_indexes_find(all, slice_take(&name_and_values, ':'));
		e = x != NULL ? index_screen_check_covered(f->tx, x, f->who)
			      : ERR_DENIED;
	}
	user_indexes_release(&all);
	return e;
}

static enum err
check_values(const struct group_feed *f)
{
	struct index_name index;

	if (f->filter == NULL)
		return index_name_parse(f->name, &index) &&
			       index_is_of_content(index.kind)
			   ? check_readable(f, f->name)
			   : ERR_OK;
	if (filter_user_index(f->filter).n > 0)
		return check_user_index(f, filter_user_index(f->filter));
	return query_access_check_filter(f->tx, f->who, f->filter);
}

/* Whoever may write $settings could open any stream to themselves. */
enum err
disclosure_check(const struct group_feed *f)
{
	enum err e = check_values(f);

	if (e == ERR_DENIED)
		e = check_readable(f, slice_str("$all"));
	return e == ERR_DENIED ? access_check_settings(f->tx, f->who) : e;
}
