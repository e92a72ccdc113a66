#include "config.h"

#include <jansson.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/syntax.h"
#include "rillctl/options/args.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/audit/switch.h"

#define APPEND_MS 2000
#define POLL_MS   20

static const struct audited_command {
	int (*run)(const struct ctl_args *);
	const char *action;
	bool is_request; /* recorded first: it may have an effect if cut off */
} audited_commands[] = {
    {ctl_add_node, "ClusterChangeRequested", true},
    {ctl_forget, "ClusterChangeRequested", true},
    {ctl_rebuild_cluster, "ClusterChangeRequested", true},
    {ctl_rejoin, "ClusterChangeRequested", true},
    {ctl_remove_node, "ClusterChangeRequested", true},
    {ctl_replace_node, "ClusterChangeRequested", true},
    {ctl_step_down, "ClusterChangeRequested", true},
    {ctl_purge, "PurgeRequested", true},
    {ctl_scavenge, "ScavengeRequested", true},
    {ctl_backup, "BackupRequested", true},
    {ctl_export, "ExportRequested", true},
    {ctl_backup_forget, "TimelineDeleted", false},
    {ctl_backup_choose, "BackupChanged", false},
    {ctl_backup_detach, "BackupChanged", false},
    {ctl_backup_catch_up, "BackupChanged", false},
    {ctl_backup_keep_store, "BackupChanged", false},
    {ctl_backup_release, "BackupChanged", false},
    {ctl_import, "EventsImported", false},
    {ctl_migrate, "EventsImported", false},
    {ctl_restore, "StoreRestored", false},
    {ctl_set_aside, "SetAsideStoreDeleted", false},
};

struct slice
ctl_audit_user(void)
{
	static char user[100];
	const char *name = getenv("SUDO_USER");
	const struct passwd *entry;

	if (name == NULL && (entry = getpwuid(getuid())) != NULL)
		name = entry->pw_name;
	if (name != NULL)
		snprintf(user, sizeof(user), "$local:%s", name);
	else
		snprintf(
		    user, sizeof(user), "$local:%u", (unsigned int)getuid());
	return slice_str(user);
}

static bool
is_stream_restore(const struct ctl_command *c, const struct ctl_args *args)
{
	return c->run == ctl_restore && args->nstreams > 0;
}

/* With some options, a command counts as an import or an export. */
static const struct audited_command *
find_audited(const struct ctl_command *c, const struct ctl_args *args)
{
	int (*run)(const struct ctl_args *) = c->run;
	size_t i;

	if (is_stream_restore(c, args))
		run = ctl_import;
	else if (run == ctl_set_aside && args->export != NULL)
		run = ctl_export;
	if (args->dry_run || args->reader != NULL ||
	    (run == ctl_set_aside && !args->remove))
		return NULL;
	for (i = 0; i < ARRAY_SIZE(audited_commands); i++)
		if (audited_commands[i].run == run)
			return &audited_commands[i];
	return NULL;
}

/* NULL: it is not limited to one stream.  A filter of rows may hold values. */
static json_t *
describe_stream(const struct ctl_command *c, const struct ctl_args *args)
{
	return is_stream_restore(c, args) ||
		       (c->run == ctl_export && args->nstreams == 1)
		   ? audit_stream_name(slice_str(args->streams[0]))
		   : NULL;
}

/* The address of a migration's source may have a password. */
static json_t *
describe_command(const struct ctl_command *c, const struct ctl_args *args)
{
	json_t *words = json_array();
	size_t i;

	for (i = 0; i < args->nwords && c->run != ctl_migrate; i++)
		json_array_append_new(
		    words, audit_text(slice_str(args->words[i])));
	return json_pack("{ss so ss* so* ss* so* so*}", "command", c->name,
	    "arguments", words, "until", args->until, "stream",
	    describe_stream(c, args), "as", args->of_account, "rows",
	    args->rows ? json_true() : NULL, "removeSetAside",
	    args->remove_set_aside ? json_true() : NULL);
}

/* An audit_spool_f that leaves the spool as it is. */
static enum err
report_waiting(void *arg, struct slice record, struct guid id)
{
	(void)arg, (void)record, (void)id;
	return ERR_BUSY;
}

/* A node that removes itself from its cluster can append nothing afterwards. */
static void
await_empty_spool(const char *data)
{
	const int64_t deadline = clock_mono_ms() + APPEND_MS;

	while (audit_spool_drain(data, report_waiting, NULL) == ERR_BUSY &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(POLL_MS);
}

bool
ctl_audit_is_wanted(const struct ctl_args *args)
{
	return args->conf->audit || audit_switch_may_be_on(args->conf->data);
}

/*
 * The data folder whose spool gets the record, or NULL.  The settings of the
 * node that will serve a new store are unknown.  One that has once had the log
 * on would append the record even while it is off.
 */
static const char *
find_spool(const struct ctl_command *c, const struct ctl_args *args)
{
	if (args->to != NULL && !is_stream_restore(c, args))
		return args->to;
	if (args->conf == NULL || args->conf->data == NULL)
		return NULL;
	return ctl_audit_is_wanted(args) ||
		       (c->run == ctl_restore && !is_stream_restore(c, args) &&
			   !audit_switch_was_on(args->conf->data))
		   ? args->conf->data
		   : NULL;
}

int
ctl_audit_run(const struct ctl_command *c, const struct ctl_args *args)
{
	const struct audited_command *a = find_audited(c, args);
	const char *data = a != NULL ? find_spool(c, args) : NULL;
	int status = EX_OK;

	if (data == NULL)
		return c->run(args);
	if (a->is_request || (status = c->run(args)) == EX_OK)
		audit_spool_add(data, a->action, ctl_audit_user(),
		    describe_command(c, args));
	if (!a->is_request)
		return status;
	if (audit_switch_was_on(data))
		await_empty_spool(data);
	return c->run(args);
}
