/*
 * Preloaded by instructions.py.  Valgrind (3.19 to 3.27) does not know that
 * F_OFD_SETLKW can block, and runs no other thread meanwhile.  A worker always
 * has one that waits in it, so this polls instead.
 */
#define _GNU_SOURCE

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POLL_US 200000

int
fcntl(int fd, int command, ...)
{
	va_list ap;
	void *argument;

	va_start(ap, command);
	argument = va_arg(ap, void *);
	va_end(ap);
	if (command != F_OFD_SETLKW)
		return (int)syscall(SYS_fcntl, fd, command, argument);
	while (syscall(SYS_fcntl, fd, F_OFD_SETLK, argument) != 0)
		if (errno != EAGAIN || usleep(POLL_US) != 0)
			return -1;
	return 0;
}
