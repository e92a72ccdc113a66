#include "config.h"

#include <errno.h>
#include <fcgiapp.h>
#include <getopt.h>
#include <jansson.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "fcgi/http/formats/xml/parse.h"
#include "fcgi/worker/worker.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"
#include "lib/net/unix_socket.h"
#include "lib/option.h"
#include "lib/program_path.h"

#define KILLED_BY 128 /* plus the signal, as shells report it */

static const char usage[] =
    "usage: rill.fcgi [--config FILE] [--listen PATH]\n"
    "\n"
    "Serve HTTP requests that a web server forwards over FastCGI.  The\n"
    "socket is descriptor 0, unless you give --listen.  SIGTERM stops it.\n"
    "\n"
    "  --config FILE  the configuration file (default: $RILL_CONFIG, or else\n"
    "                 the installed rill.json)\n"
    "  --listen PATH  create a Unix socket at PATH and listen on it\n"
    "  --help         show this help and exit\n"
    "  --version      show the version and exit\n";

static const struct option options[] = {
    {"config", required_argument, NULL, 'c'},
    {"listen", required_argument, NULL, 'l'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'v'},
    {NULL, 0, NULL, 0},
};

static int
fail(const char *path, const char *why)
{
	log_error("worker", "listening on %s: %s", path, why);
	return -1;
}

/* Whether it is a socket that another process left. */
static bool
is_left_over(const char *path)
{
	int fd = unix_socket_connect(NULL, path, UNIX_SOCKET_NONBLOCKING);

	if (fd >= 0)
		close(fd);
	return fd == -ECONNREFUSED;
}

/*
 * Remove what is in the way of a new socket.  Returns NULL, or why it cannot
 * be.
 */
static const char *
make_way(const char *path)
{
	struct stat st;

	if (lstat(path, &st) != 0)
		return NULL;
	if (!S_ISSOCK(st.st_mode))
		return "the path exists and is not a socket";
	if (!is_left_over(path))
		return "another process is already listening there";
	return unlink(path) == 0 ? NULL : strerror(errno);
}

static int
listen_at(const char *path)
{
	const char *why;
	int fd;

	if (strlen(path) > UNIX_SOCKET_MAX_PATH)
		return fail(
		    path, "a socket path can be at most 107 bytes long");
	if ((why = make_way(path)) != NULL)
		return fail(path, why);
	fd = unix_socket_listen(NULL, path, 0);
	return fd >= 0 ? fd : fail(path, strerror(-fd));
}

/*
 * Make a Unix socket at path, in place of one that nobody listens on any more,
 * and listen on it; or, if path is NULL, take the one that is descriptor 0.
 * -1: the log says why.
 */
static int
open_listener(const char *path)
{
	struct stat st;

	if (path != NULL)
		return listen_at(path);
	if (fstat(STDIN_FILENO, &st) == 0 && S_ISSOCK(st.st_mode))
		return STDIN_FILENO;
	log_error("worker", "descriptor 0 is not a socket: start rill.fcgi "
			    "from a web server or spawn-fcgi, or use --listen");
	return -1;
}

static enum err
read_conf(struct conf **conf, const char *path)
{
	char why[CONF_WHY_SIZE];
	enum err e;

	if ((e = conf_read(conf, conf_path(path), why)) != ERR_OK) {
		log_error("conf", "%s", why);
		return e;
	}
	log_configure(*conf);
	log_keep_recent(*conf, true);
	return ERR_OK;
}

/* For rill-tether, which does not know the log's format. */
static void
report_predecessor(void)
{
	const char *text = getenv("RILL_LAST_STATUS"), *name;
	int status;

	if (text == NULL)
		return;
	status = (int)strtol(text, NULL, 10);
	if (status > KILLED_BY &&
	    (name = sigabbrev_np(status - KILLED_BY)) != NULL)
		log_warn(
		    "worker", "the previous worker was killed by SIG%s", name);
	else
		log_warn("worker", "the previous worker ended with status %d",
		    status);
}

static int
run_worker(const char *config, const char *path)
{
	struct conf *conf;
	sigset_t stop;
	int fd, status = EX_OSERR;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	sigprocmask(SIG_BLOCK, &stop, NULL);
	signal(SIGPIPE, SIG_IGN);
	/* jansson 2.14 leaves out a byte that it has no memory for. */
	json_set_alloc_funcs(xmalloc, free);
	xml_parse_init();
	if (read_conf(&conf, config) != ERR_OK)
		return EX_CONFIG;
	report_predecessor();
	if (FCGX_Init() == 0 && (fd = open_listener(path)) >= 0) {
		status = worker_run(conf, fd) == ERR_OK ? EX_OK : EX_OSERR;
		lease_check();
		if (path != NULL)
			unlink(path);
	}
	conf_free(&conf);
	return status;
}

int
main(int argc, char **argv)
{
	const char *config = NULL, *path = NULL;
	int c;

	alloc_prepare();
	program_path_init(PROGRAM_WORKER);
	log_init("rill.fcgi", LOG_LEVEL_INFO);
	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1)
		switch (c) {
		case 'c':
			option_set(&config, "config", optarg);
			break;
		case 'l':
			option_set(&path, "listen", optarg);
			break;
		case 'h':
			fputs(usage, stdout);
			return EX_OK;
		case 'v':
			puts("rill.fcgi " PACKAGE_VERSION);
			return EX_OK;
		default:
			fputs(usage, stderr);
			return EX_USAGE;
		}
	if (optind < argc) {
		fprintf(stderr, "rill.fcgi: unexpected argument\n%s", usage);
		return EX_USAGE;
	}
	return run_worker(config, path);
}
