#include "config.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "lib/thread.h"
#include "store/process/ipc/reset_gate.h"
#include "store/process/ipc/reset_link.h"

/* 0: the connection has ended. */
static char
receive_word(int fd)
{
	char word;

	return TEMP_FAILURE_RETRY(recv(fd, &word, 1, 0)) == 1 ? word : 0;
}

/* The connection stays open, so that rill sees the end of this process. */
static enum reset_right
join(const char *data, int *fd)
{
	const char request = RESET_JOIN;
	char word = 0;

	*fd = node_socket_connect(
	    data, DATA_RESET_SOCKET, UNIX_SOCKET_NO_TIMEOUT);
	if (*fd < 0)
		return RESET_BY_NOBODY;
	if (unix_socket_send(*fd, slice(&request, 1)))
		word = receive_word(*fd);
	if (word == RESET_ENTER || word == RESET_ENTER_OPEN)
		return word == RESET_ENTER ? RESET_BY_ADMINS : RESET_BY_ANYBODY;
	close(*fd);
	return RESET_BY_NOBODY;
}

enum reset_right
reset_link_join(const char *data)
{
	int fd;

	return join(data, &fd);
}

/* Nothing is finished or saved: the store is about to be removed. */
static void *
exit_when_told(void *fd)
{
	if (receive_word((int)(intptr_t)fd) == RESET_LEAVE) {
		reset_gate_shut();
		_exit(RESET_EXIT_STATUS);
	}
	return NULL;
}

enum reset_right
reset_link_join_as_worker(const char *data)
{
	pthread_t thread;
	int fd, error;
	const enum reset_right right = join(data, &fd);

	if (right == RESET_BY_NOBODY)
		return right;
	reset_gate_arm();
	error = thread_create(
	    &thread, "reset", exit_when_told, (void *)(intptr_t)fd);
	if (error != 0) {
		log_error("worker", "starting a thread: %s", strerror(error));
		_exit(EX_OSERR);
	}
	pthread_detach(thread);
	return right;
}

void
reset_link_ask(const char *data, int client, struct slice reply)
{
	const int fd = node_socket_connect(
	    data, DATA_RESET_SOCKET, UNIX_SOCKET_NO_TIMEOUT);

	if (fd < 0)
		return;
	if (unix_socket_send_fd(fd, RESET_ASK, client) &&
	    unix_socket_send(fd, reply) && shutdown(fd, SHUT_WR) == 0 &&
	    receive_word(fd) == RESET_ASK) {
		/* rill has checked who asks, and echoed the word. */
		reset_gate_settle(client);
		receive_word(fd);
	}
	close(fd);
}
