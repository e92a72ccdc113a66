#include "config.h"

#include <errno.h>
#include <libgen.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/config/relocate.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/files/owner.h"
#include "lib/node_client/address.h"
#include "lib/program_path.h"
#include "lib/shell_word.h"
#include "lib/terminal/text.h"
#include "rillctl/client/local_node.h"
#include "rillctl/client/login.h"
#include "rillctl/client/running_nodes.h"
#include "rillctl/client/store.h"
#include "rillctl/options/args.h"
#include "store/process/log_fingerprint.h"
#include "store/process/move_state.h"
#include "store/process/ipc/control.h"

#define DEFAULT_PORT 2113

/* Whether the installed rill.json names this folder, by whatever path. */
static bool
is_installed_folder(const char *folder)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;
	const bool is =
	    conf_read(&conf, program_path_config(), why) == ERR_OK &&
	    files_share_inode(conf->data, folder);

	conf_free(&conf);
	return is;
}

/*
 * In KurrentDB's folder, rill keeps its files in a subfolder.  One that this
 * user cannot enter counts too, so that the error names the real cause.
 */
static char *
find_node_folder(const char *given)
{
	char *own = xasprintf("%s/" MOVE_DATA_FOLDER, given);
	const bool is_closed = access(own, F_OK) == 0 && access(own, X_OK) != 0;

	if (!node_folder_is_used(given) &&
	    (node_folder_is_used(own) || is_closed ||
		log_fingerprint_has_chunks(given)))
		return own;
	free(own);
	return xstrdup(given);
}

/* The caller frees it.  NULL: the folder has no rill.json. */
static char *
find_settings(const char *folder)
{
	char *path;

	if (is_installed_folder(folder))
		return xstrdup(program_path_config());
	path = xasprintf("%s/" DATA_RUN_CONFIG, folder);
	if (files_may_exist(path))
		return path;
	free(path);
	return NULL;
}

/*
 * The agent's lock file is still there when tables are missing.  A store that
 * is copied ahead has only its progress to show.
 */
static bool
has_had_store(const char *folder)
{
	return node_folder_is_used(folder) ||
	       files_have(folder, DATA_AGENT_LOCK) ||
	       files_have(folder, DATA_JOBS);
}

static void
refuse_folder(const char *given)
{
	const char *cause = "no such folder";

	if (has_had_store(given))
		cause = "this command needs the node's settings, which are not "
			"in that folder";
	else if (files_may_exist(given))
		cause = "rill has never run there";
	ctl_text_fail(0,
	    "%s: %s; --data takes the folder that you gave to rill, and "
	    "--config the rill.json of any other node",
	    given, cause);
}

/*
 * The path of the folder's rill.json, which the caller frees.  NULL: it has
 * none, which is reported.
 */
static char *
find_folder_config(const char *given)
{
	char *folder = find_node_folder(given), *path = find_settings(folder);

	if (path == NULL)
		refuse_folder(given);
	free(folder);
	return path;
}

/* folder is absolute. */
static struct conf *
read_settings(const char *path, const char *folder)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;

	if (conf_read(&conf, path, why) == ERR_OK)
		conf_relocate(conf, folder);
	else
		ctl_text_fail(0, "%s", why);
	return conf;
}

static struct conf *
default_settings(const char *folder)
{
	char *inner = xasprintf("%s/" DATA_STORE_FOLDER, folder);
	const bool is_inner =
	    !node_folder_has_store(folder) && node_folder_has_store(inner);
	struct conf *conf = conf_default(is_inner ? inner : folder);

	free(inner);
	return conf;
}

/*
 * The settings for this folder, or the defaults if it has none; the caller
 * frees them.  NULL: the need is not met or the file is invalid, which is
 * reported.
 */
static struct conf *
read_folder_config(const char *given, enum ctl_data_need need)
{
	char *folder = find_node_folder(given), *path = find_settings(folder);
	char *real = realpath(folder, NULL);
	struct conf *conf = NULL;

	if (path != NULL && real == NULL)
		ctl_text_fail(0, "%s: %s", folder, strerror(errno));
	else if (path != NULL)
		conf = read_settings(path, real);
	else if (need == CTL_DATA_NOTHING ||
		 (need == CTL_DATA_STORE && has_had_store(folder)))
		conf = default_settings(real != NULL ? real : folder);
	else
		refuse_folder(given);
	free(real);
	free(path);
	free(folder);
	return conf;
}

static bool
is_named(const struct ctl_args *args)
{
	return args->data != NULL || args->config != NULL ||
	       ctl_args_or_variable(NULL, "RILL_CONFIG") != NULL;
}

bool
ctl_local_node_is_configured(const struct ctl_args *args)
{
	return is_named(args) || files_may_exist(program_path_config());
}

/* The caller frees it.  NULL: there is no such file. */
static char *
find_file(const char *folder, const char *name)
{
	char *path = xasprintf("%s/%s", folder, name);

	if (files_may_exist(path))
		return path;
	free(path);
	return NULL;
}

/*
 * What `make run` wrote in the build folder that this program is in.  The
 * working folder is not searched: anybody may have put a file there.
 */
static char *
find_make_run(void)
{
	const char *build = program_path_build();

	return build != NULL ? find_file(build, "var/run/rill.json") : NULL;
}

/* `make install` leaves a rill.json also where no service is ever started. */
static bool
is_installed_in_use(void)
{
	char why[CONF_WHY_SIZE], *table;
	struct conf *conf = NULL;
	bool is;

	if (conf_read(&conf, program_path_config(), why) != ERR_OK)
		return files_may_exist(program_path_config());
	table = find_file(conf->data, DATA_STREAMS);
	is = table != NULL;
	free(table);
	conf_free(&conf);
	return is;
}

/* Without looking at what runs.  NULL: none; with --data, that is reported. */
static char *
find_config(const struct ctl_args *args)
{
	if (args->data != NULL)
		return find_folder_config(args->data);
	if (ctl_local_node_is_configured(args))
		return xstrdup(conf_path(args->config));
	return find_make_run();
}

static bool
is_default_port_open(void)
{
	const struct sockaddr_in a = {.sin_family = AF_INET,
	    .sin_port = htons(DEFAULT_PORT),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const struct timeval timeout = {.tv_sec = 1};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool is;

	if (fd < 0)
		return false;
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	is = connect(fd, (const struct sockaddr *)&a, sizeof(a)) == 0 ||
	     errno == EINPROGRESS;
	close(fd);
	return is;
}

static bool
is_at_default_port(const struct ctl_running_node *node)
{
	const char *address = strchr(node->url, ':');

	return address != NULL &&
	       (strcmp(address, strchr(CTL_LOCAL_NODE_URL, ':')) == 0 ||
		   strcmp(address, "://localhost:2113") == 0);
}

/* chosen: the one of them that is used, or NULL. */
static void
mention_others(const struct ctl_running *r,
    const struct ctl_running_node *chosen, const char *used)
{
	if (r->nown <= (chosen != NULL && chosen->is_own ? 1 : 0))
		return;
	ctl_text_fail(
	    0, "using %s; for another node that is running, add:", used);
	ctl_running_print(r, chosen);
}

static int
refuse_choice(const struct ctl_running *r)
{
	ctl_text_fail(0, "%s; add one of these:",
	    r->nown > 1 ? "several nodes are running"
			: "no node of yours is running");
	ctl_running_print(r, NULL);
	return EX_CONFIG;
}

/* A command that works on a stopped node is not drawn to a running one. */
static bool
is_default_in_use(const struct ctl_running *r, const char *config,
    const struct ctl_args *args)
{
	if (config == NULL || r->nown == 0)
		return config != NULL;
	if (strcmp(config, program_path_config()) == 0)
		return is_installed_in_use();
	return args->works_offline || ctl_running_find(r, config) != NULL;
}

static char *
choose_config(const struct ctl_running *r)
{
	if (r->nown == 1) {
		if (!is_at_default_port(&r->nodes[0]) && is_default_port_open())
			ctl_text_fail(0,
			    "using the node in %s, not the one at port %d",
			    r->nodes[0].data, DEFAULT_PORT);
		return xstrdup(r->nodes[0].config);
	}
	if (r->n > 0)
		refuse_choice(r);
	else
		ctl_text_fail(0,
		    "no node is running or configured here (%s does not "
		    "exist); add --data DIR with the folder that you gave to "
		    "rill, or --config FILE with the node's rill.json",
		    program_path_config());
	return NULL;
}

/* rill without a folder runs the node of the installed rill.json. */
static const struct ctl_running_node *
find_node_of(const struct ctl_running *r, const char *config)
{
	size_t i;

	if (strcmp(config, program_path_config()) != 0)
		return ctl_running_find(r, config);
	for (i = 0; i < r->n; i++)
		if (is_installed_folder(r->nodes[i].data))
			return &r->nodes[i];
	return NULL;
}

/* The caller frees it.  NULL: none, and the user has been told what to type. */
static char *
find_local_config(const struct ctl_args *args)
{
	char *config = find_config(args);
	struct ctl_running r;

	if (is_named(args))
		return config;
	ctl_running_init(&r);
	if (is_default_in_use(&r, config, args)) {
		mention_others(&r, find_node_of(&r, config), config);
	} else {
		free(config);
		config = choose_config(&r);
	}
	ctl_running_fini(&r);
	return config;
}

static bool
is_loopback(struct slice host)
{
	return slice_is(host, "localhost") || slice_is(host, "127.0.0.1") ||
	       slice_is(host, "[::1]");
}

/* What follows the scheme of a URL, up to its path. */
static struct slice
split_url(const char *url, struct slice *port)
{
	const char *host = strstr(url, "://"), *colon;
	size_t n;

	host = host != NULL ? host + strlen("://") : url;
	n = strcspn(host, "/?");
	colon = memrchr(host, ':', n);
	if (colon == NULL || host[n - 1] == ']') {
		*port = slice_str(CTL_ADDRESS_PORT);
		return slice(host, n);
	}
	*port = slice(colon + 1, (size_t)(host + n - colon) - 1);
	return slice(host, (size_t)(colon - host));
}

static bool
is_same_node(const char *a, const char *b)
{
	struct slice ports[2];
	const struct slice x = split_url(a, &ports[0]),
			   y = split_url(b, &ports[1]);

	return slice_eq(ports[0], ports[1]) &&
	       (slice_eq(x, y) || (is_loopback(x) && is_loopback(y)));
}

/* Whether the node of this rill.json has that address, or listens there. */
static bool
read_if_at(
    struct conf **out, const char *config, const char *listens, const char *url)
{
	char why[CONF_WHY_SIZE];

	*out = NULL;
	if (conf_read(out, config, why) == ERR_OK &&
	    !is_same_node((*out)->url, url) &&
	    (listens == NULL || !is_same_node(listens, url)))
		conf_free(out);
	return *out != NULL;
}

static enum err
read_by_address(struct conf **out, const char *url)
{
	struct ctl_running r;
	bool is_found = false;
	size_t i;

	ctl_running_init(&r);
	for (i = 0; i < r.nown && !is_found; i++)
		is_found =
		    read_if_at(out, r.nodes[i].config, r.nodes[i].url, url);
	if (!is_found)
		is_found = read_if_at(out, conf_path(NULL), NULL, url);
	if (!is_found) {
		ctl_text_fail(0,
		    "no node of yours on this machine has that address; run "
		    "this on the node%s",
		    r.n > 0 ? ", or name one of these:" : "");
		ctl_running_print(&r, NULL);
	}
	ctl_running_fini(&r);
	return is_found ? ERR_OK : ERR_INVALID;
}

enum err
ctl_local_node_read(
    struct conf **out, const struct ctl_args *args, enum ctl_data_need need)
{
	char why[CONF_WHY_SIZE], *path;
	enum err e;

	if (args->data != NULL && strstr(args->data, "://") != NULL)
		return read_by_address(out, args->data);
	if (args->data != NULL) {
		*out = read_folder_config(args->data, need);
		return *out != NULL ? ERR_OK : ERR_INVALID;
	}
	if (args->needs_no_node && args->config == NULL) {
		/* A restore needs no node, but a larger cache speeds it up. */
		if (conf_read(out, conf_path(NULL), why) != ERR_OK)
			*out = conf_default(args->to != NULL ? args->to : ".");
		return ERR_OK;
	}
	if ((path = find_local_config(args)) == NULL)
		return ERR_UNAVAILABLE;
	if ((e = conf_read(out, path, why)) != ERR_OK)
		ctl_text_fail(0, "%s", why);
	free(path);
	return e == ERR_OK ? ERR_OK : ERR_INVALID;
}

/* Where a client might connect. */
struct search {
	const struct ctl_args *args;
	struct ctl_running running;
	char *config;                        /* of find_config() */
	const struct ctl_running_node *node; /* NULL: none of those running */
};

/*
 * Replace out->conf.  A client needs no rill.json, so only one that it was
 * given must be read.
 */
static int
read_conf(struct ctl_local_node *out, const char *path, bool is_needed)
{
	char why[CONF_WHY_SIZE];

	conf_free(&out->conf);
	if (path != NULL && conf_read(&out->conf, path, why) != ERR_OK &&
	    is_needed)
		return ctl_text_fail(EX_CONFIG, "%s", why);
	return EX_OK;
}

static bool
is_https(const char *url)
{
	return strncasecmp(url, "https://", 8) == 0;
}

static const char *
default_url(const struct conf *conf)
{
	return conf != NULL && conf->tls != NULL && is_https(conf->url)
		   ? conf->url
		   : CTL_LOCAL_NODE_URL;
}

static int
find_by_data(struct search *s)
{
	const struct ctl_args *args = s->args;
	char *word;

	s->node = find_node_of(&s->running, s->config);
	if (s->node == NULL && strcmp(s->config, program_path_config()) == 0)
		return EX_OK;
	if (s->node == NULL) {
		word = shell_word(args->data);
		ctl_text_fail(0,
		    "no node is running in %s; start it with \"rill %s\", or "
		    "if it runs in a container, give its address with --url",
		    args->data, word);
		free(word);
		return EX_UNAVAILABLE;
	}
	if (s->node->is_own ||
	    (ctl_args_or_variable(args->user, "RILL_USER") == NULL &&
		!ctl_login_has_token(args)))
		return EX_OK;
	return ctl_text_fail(EX_NOPERM,
	    "another user controls the files in %s, so they do not decide "
	    "where your password goes; if you trust that node, use --url %s",
	    s->node->data, s->node->url);
}

/* A service that is restarting must not lose its clients to another node. */
static int
keep_default(struct search *s, const char *url)
{
	const struct ctl_running *r = &s->running;
	const struct ctl_running_node *node = find_node_of(r, s->config);
	bool is_clear = node != NULL && node->is_own &&
			(is_https(url) || !is_default_port_open());

	s->node = is_clear ? node : NULL;
	mention_others(r, s->node, s->node != NULL ? s->node->url : url);
	return EX_OK;
}

static int
find_unnamed(struct search *s, const struct conf *conf)
{
	const struct ctl_running *r = &s->running;
	const char *url = default_url(conf);
	size_t i;

	if (r->n == 0)
		return EX_OK;
	for (i = 0; i < r->nown; i++)
		if (is_at_default_port(&r->nodes[i]))
			s->node = &r->nodes[i];
	if (is_default_in_use(r, s->config, s->args) &&
	    (s->node == NULL || is_https(url)))
		return keep_default(s, url);
	if (s->node != NULL)
		mention_others(r, s->node, s->node->url);
	else if (is_default_port_open())
		mention_others(r, NULL, url);
	else if (r->nown != 1)
		return refuse_choice(r);
	else
		s->node = &r->nodes[0];
	return EX_OK;
}

/* Its rill.json tells which certificate to trust at that address. */
static void
find_by_url(struct search *s, const char *url)
{
	size_t i;

	for (i = 0; i < s->running.nown; i++)
		if (strcmp(s->running.nodes[i].url, url) == 0)
			s->node = &s->running.nodes[i];
}

/* url: the one that the user has named, or NULL. */
static int
find_running(struct search *s, const char *url, const struct conf *conf)
{
	if (s->args->config != NULL ||
	    (url != NULL && (!is_https(url) || is_named(s->args))))
		return EX_OK;
	ctl_running_init(&s->running);
	if (url != NULL) {
		find_by_url(s, url);
		return EX_OK;
	}
	if (s->args->data != NULL)
		return find_by_data(s);
	if (!is_named(s->args))
		return find_unnamed(s, conf);
	s->node = ctl_running_find(&s->running, s->config);
	if (s->node != NULL && !s->node->is_own)
		s->node = NULL;
	return EX_OK;
}

/*
 * The address in a copy's settings is the original's.  A volume that is mounted
 * a second time differs from a copy in that its agent is running.
 */
static bool
is_idle_copy(const struct conf *conf)
{
	if (conf == NULL || !conf->is_relocated)
		return false;
	file_owner_adopt(conf->data);
	return !control_is_out_of_reach(conf->data) &&
	       !ctl_store_has_agent(conf);
}

int
ctl_local_node_locate(struct ctl_local_node *out, const struct ctl_args *args)
{
	const bool has_option = args->config != NULL || args->data != NULL;
	const char *url = has_option && args->url == NULL
			      ? NULL
			      : ctl_args_or_variable(args->url, "RILL_URL");
	struct search s = {.args = args, .config = find_config(args)};
	int status = args->data != NULL && s.config == NULL ? EX_CONFIG : EX_OK;

	*out = (struct ctl_local_node){0};
	if (status == EX_OK)
		status = read_conf(out, s.config, has_option);
	if (status == EX_OK)
		status = find_running(&s, url, out->conf);
	if (status == EX_OK && s.node != NULL)
		status = read_conf(out, s.node->config, true);
	if (status == EX_OK && url == NULL && s.node == NULL &&
	    is_named(args) && is_idle_copy(out->conf))
		status = EX_UNAVAILABLE;
	if (status == EX_OK) {
		out->is_guess = url == NULL && s.node == NULL && !has_option;
		if (url == NULL && s.node != NULL)
			url = s.node->url;
		else if (url == NULL)
			url = has_option && out->conf != NULL
				  ? out->conf->url
				  : default_url(out->conf);
		out->url = xstrdup(url);
	}
	ctl_running_fini(&s.running);
	free(s.config);
	return status;
}

/* Its "url" is for clients, and may lead through a port mapping. */
static bool
is_written_by_rill(const char *config)
{
	char *path = realpath(config, NULL);
	const bool is =
	    path != NULL && files_have(dirname(path), DATA_RUN_SOURCES);

	free(path);
	return is;
}

/* rill(1) may have been given another file, which it has copied. */
static bool
serves_store(const struct ctl_running_node *node, const char *data)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;
	const bool serves = conf_read(&conf, node->config, why) == ERR_OK &&
			    files_share_inode(conf->data, data);

	conf_free(&conf);
	return serves;
}

char *
ctl_local_node_url(const struct conf *conf)
{
	struct ctl_running running;
	char *url = NULL;
	size_t i;

	ctl_running_init(&running);
	for (i = 0; i < running.n && url == NULL; i++)
		if (serves_store(&running.nodes[i], conf->data))
			url = xstrdup(running.nodes[i].url);
	ctl_running_fini(&running);
	if (url == NULL && conf->path != NULL && !conf->is_relocated &&
	    !is_written_by_rill(conf->path))
		url = xstrdup(conf->url);
	return url;
}
