#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sysexits.h>
#include <termios.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/node_client/address.h"
#include "lib/node_client/http.h"
#include "lib/node_client/token.h"
#include "lib/terminal/text.h"
#include "rillctl/client/local_node.h"
#include "rillctl/client/login.h"
#include "rillctl/options/args.h"
#include "store/accounts/users.h"

/* Completion runs no command, which might open a browser. */
static struct token_source
find_token(const struct ctl_args *args)
{
	struct token_source s = {args->token_file, args->token_command, NULL};

	if (s.file == NULL && s.command == NULL &&
	    (s.text = ctl_args_or_variable(NULL, "RILL_TOKEN")) == NULL &&
	    (s.file = ctl_args_or_variable(NULL, "RILL_TOKEN_FILE")) == NULL)
		s.command = ctl_args_or_variable(NULL, "RILL_TOKEN_COMMAND");
	if (args->is_completing)
		s.command = NULL;
	return s;
}

bool
ctl_login_has_token(const struct ctl_args *args)
{
	const struct token_source s = find_token(args);

	return s.file != NULL || s.command != NULL || s.text != NULL;
}

/* What ends or stops a program at the keyboard. */
static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP};

#define SIGNALS ARRAY_SIZE(signals)

static volatile sig_atomic_t caught;

static void
on_signal(int sig)
{
	caught = sig;
}

/*
 * A line, without its end, byte by byte so that nothing of what follows is
 * taken.  -1: there is none, or it is too long, or a signal came.
 */
static int
read_line(int fd, char out[CTL_LOGIN_PASSWORD])
{
	size_t n = 0;
	ssize_t got;
	char c = '\0';

	while ((got = read(fd, &c, 1)) == 1 && c != '\n') {
		if (n == CTL_LOGIN_PASSWORD - 1)
			return -1;
		out[n++] = c;
	}
	out[n] = '\0';
	return got < 0 || (got == 0 && n == 0) || caught != 0 ? -1 : (int)n;
}

/*
 * Strip from a file's first line what an editor has added; no password has
 * control characters.  n is what read_line() returned.  False: it is in another
 * encoding, which is reported.
 */
static bool
trim_line(char line[CTL_LOGIN_PASSWORD], int n, const char *name)
{
	struct slice text = slice(line, (size_t)n);
	enum encoding encoding = encoding_of(text);

	if (encoding == ENCODING_UTF16_LE || encoding == ENCODING_UTF16_BE ||
	    encoding == ENCODING_UTF32)
		return ctl_text_fail(
		    false, "%s: %s", name, encoding_why(encoding));
	text = encoding_skip_bom(text);
	memmove(line, text.p, text.n + 1);
	if (text.n > 0 && line[text.n - 1] == '\r')
		line[text.n - 1] = '\0';
	return true;
}

/* Read without echo; the terminal is restored before a signal takes effect. */
static int
read_no_echo(int fd, char out[CTL_LOGIN_PASSWORD], const char *prompt)
{
	struct termios saved, no_echo;
	int n;

	if (tcgetattr(fd, &saved) != 0)
		return -1;
	no_echo = saved;
	no_echo.c_lflag &= ~(tcflag_t)ECHO;
	no_echo.c_lflag |= ECHONL;
	if (tcsetattr(fd, TCSAFLUSH, &no_echo) != 0)
		return -1;
	/* After tcsetattr(), which drops what was typed before it. */
	fprintf(stderr, "%s: ", prompt);
	n = read_line(fd, out);
	tcsetattr(fd, TCSAFLUSH, &saved);
	return n;
}

static int
read_twice(int fd, char out[CTL_LOGIN_PASSWORD])
{
	char again[CTL_LOGIN_PASSWORD];
	int n = read_no_echo(fd, out, "New password");

	if (n <= 0)
		return n;
	if (read_no_echo(fd, again, "Retype new password") < 0)
		n = -1;
	if (n > 0 && strcmp(out, again) != 0) {
		n = ctl_text_fail(0, "the passwords do not match");
		out[0] = '\0';
	}
	explicit_bzero(again, sizeof(again));
	return n;
}

/* login: whose it is, or NULL for a new one, which is asked for twice. */
static int
read_at_terminal(int fd, char out[CTL_LOGIN_PASSWORD], const char *login)
{
	char prompt[NAME_MAX_LOGIN + 20];
	struct sigaction catch = {.sa_handler = on_signal}, before[SIGNALS];
	size_t i;
	int n;

	sigemptyset(&catch.sa_mask);
	for (i = 0; i < SIGNALS; i++)
		sigaction(signals[i], &catch, &before[i]);
	snprintf(prompt, sizeof(prompt), "Password for %s",
	    login == NULL ? "" : login);
	n = login == NULL ? read_twice(fd, out) : read_no_echo(fd, out, prompt);
	for (i = 0; i < SIGNALS; i++)
		sigaction(signals[i], &before[i], NULL);
	if (caught != 0)
		raise(caught);
	return n;
}

bool
ctl_login_new_password(char out[CTL_LOGIN_PASSWORD])
{
	bool is_terminal = isatty(STDIN_FILENO) == 1;
	int n = is_terminal ? read_at_terminal(STDIN_FILENO, out, NULL)
			    : read_line(STDIN_FILENO, out);
	char why[USERS_WHY_SIZE];

	if (n < 0)
		return ctl_text_fail(false,
		    "no password was read: expected one line of at most %d "
		    "bytes",
		    ACCOUNT_MAX_PASSWORD);
	if (!trim_line(out, n, "standard input"))
		return false;
	if (users_password_fits(slice_str(out), why))
		return true;
	return ctl_text_fail(false, "%s", why);
}

/* Others can see the command line, so no password may stand there. */
static bool
is_bare(const char *url, const char *login)
{
	if (url != NULL && strpbrk(url, "@?#") != NULL)
		return ctl_text_fail(false,
		    "the URL must look like http://host:2113; give the "
		    "login with --user");
	if (login != NULL && strchr(login, ':') != NULL)
		return ctl_text_fail(false,
		    "--user takes only the login, because other users can see "
		    "the command line; set RILL_PASSWORD or use --passfile");
	return true;
}

/*
 * Find the password that a login has: the first line of a file, else what the
 * environment says, else what is typed, whatever standard input is.
 */
static bool
find_password(char out[CTL_LOGIN_PASSWORD], const char *path, const char *login)
{
	const char *value = getenv("RILL_PASSWORD");
	int fd, n;

	if (path == NULL && value != NULL) {
		if (strlen(value) >= CTL_LOGIN_PASSWORD)
			return ctl_text_fail(
			    false, "RILL_PASSWORD is too long");
		memcpy(out, value, strlen(value) + 1);
		return true;
	}
	fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC)
			  : open("/dev/tty", O_RDWR | O_CLOEXEC);
	if (fd < 0 && path != NULL)
		return ctl_text_fail(false, "%s: %s", path, strerror(errno));
	if (fd < 0)
		return ctl_text_fail(false,
		    "there is no terminal to prompt for the password of %s; "
		    "set RILL_PASSWORD or use --passfile",
		    login);
	n = path != NULL ? read_line(fd, out)
			 : read_at_terminal(fd, out, login);
	close(fd);
	if (n < 0 && path != NULL)
		return ctl_text_fail(false,
		    "no password was read from %s: expected one line of at "
		    "most %d bytes",
		    path, ACCOUNT_MAX_PASSWORD);
	if (n < 0)
		return ctl_text_fail(false, "no password was read");
	if (!trim_line(out, n, path != NULL ? path : "the terminal"))
		return false;
	out[strcspn(out, "\r")] = '\0';
	return true;
}

/* False: there are two that differ, which is reported. */
static bool
merge_option(char **value, const char *option, const char *name)
{
	if (*value == NULL && option != NULL)
		*value = xstrdup(option);
	return option == NULL || strcmp(*value, option) == 0 ||
	       ctl_text_fail(false,
		   "the address and --%s disagree; use only one of them", name);
}

static bool
is_https_url(const char *url)
{
	return strncasecmp(url, "https://", 8) == 0;
}

/* False: standard error says why it cannot be used. */
static bool
set_certificate(struct ctl_address *a, const struct ctl_args *args)
{
	if (args->key != NULL && args->cert == NULL)
		return ctl_text_fail(false, "--key needs --cert");
	if (args->cert != NULL &&
	    !(a->url != NULL ? is_https_url(a->url) : a->has_tls))
		return ctl_text_fail(false, "--cert needs an address with TLS, "
					    "such as https://host:2113");
	return merge_option(&a->certificate, args->cert, "cert") &&
	       merge_option(&a->key, args->key, "key");
}

bool
ctl_login_complete(struct ctl_address *a, const struct ctl_args *args)
{
	const char *login = a->login != NULL || args->cert != NULL
				? args->user
				: ctl_args_or_variable(args->user, "RILL_USER");
	char password[CTL_LOGIN_PASSWORD] = "";

	if (args->token_file != NULL || args->token_command != NULL) {
		if (a->login != NULL || args->user != NULL)
			return ctl_text_fail(false,
			    "sign in with a login or with a token, not "
			    "with both");
		login = NULL;
	}
	a->has_token = a->login == NULL && login == NULL &&
		       args->cert == NULL && ctl_login_has_token(args);
	if (a->has_token && !ctl_token_begin(find_token(args)))
		return false;
	if (args->is_completing && args->passfile == NULL &&
	    getenv("RILL_PASSWORD") == NULL)
		login = NULL;
	if (!is_bare(a->url, login) ||
	    !merge_option(&a->login, login, "user") ||
	    !merge_option(&a->authorities, args->cacert, "cacert") ||
	    !set_certificate(a, args))
		return false;
	if (a->login == NULL || (a->password != NULL && args->passfile == NULL))
		return true;
	if (!find_password(password, args->passfile, a->login))
		return false;
	free(a->password);
	a->password = xstrdup(password);
	explicit_bzero(password, sizeof(password));
	return true;
}

int
ctl_login_open(struct ctl_http **out, const struct ctl_args *args)
{
	static struct ctl_local_node node; /* connections refer to its conf */
	struct ctl_address a = {0};
	int status;

	*out = NULL;
	if (node.url == NULL &&
	    (status = ctl_local_node_locate(&node, args)) != EX_OK)
		return status;
	a.url = xstrdup(node.url);
	a.local = node.conf;
	a.is_guess = node.is_guess;
	*out = ctl_login_complete(&a, args) ? ctl_http_open(&a) : NULL;
	ctl_address_fini(&a);
	return *out == NULL ? EX_DATAERR : EX_OK;
}
