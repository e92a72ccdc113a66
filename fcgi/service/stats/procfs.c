#include "config.h"

#include <dirent.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fcgi/service/stats/procfs.h"
#include "lib/clock.h"

#define TEXT_SIZE 1024
#define PATH_SIZE 64

/* Of each address family; it bounds the time that counting takes. */
#define MAX_SOCKETS 65536

/* Fields of proc(5), from 0: in /proc/PID/stat, the end of the name is 0. */
enum { STAT_USER = 12, STAT_SYSTEM = 13, STAT_THREADS = 18, STAT_START = 20 };
enum { CPU_USER = 1, CPU_IDLE = 4, CPU_IOWAIT = 5, CPU_STEAL = 8 };
enum { SOCKET_LOCAL = 1, SOCKET_STATE = 3 };

/* The start of a file; empty if it cannot be read. */
static void
read_start(char text[TEXT_SIZE], const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = 0;

	if (fd >= 0) {
		n = read(fd, text, TEXT_SIZE - 1);
		close(fd);
	}
	text[n > 0 ? n : 0] = '\0';
}

static const char *
process_path(char path[PATH_SIZE], pid_t pid, const char *name)
{
	snprintf(path, PATH_SIZE, "/proc/%ld/%s", (long)pid, name);
	return path;
}

static const char *
find_field(const char *text, unsigned int n)
{
	for (text += strspn(text, " "); n > 0; n--) {
		text += strcspn(text, " ");
		text += strspn(text, " ");
	}
	return text;
}

static uint64_t
number_at(const char *text, unsigned int field)
{
	return strtoull(find_field(text, field), NULL, 10);
}

static uint64_t
number_after(const char *text, const char *name)
{
	const char *at = strstr(text, name);

	return at == NULL ? 0 : number_at(at, 1);
}

static uint64_t
count_files(const char *folder)
{
	const struct dirent *entry;
	DIR *d = opendir(folder);
	uint64_t n = 0;

	if (d == NULL)
		return 0;
	while ((entry = readdir(d)) != NULL)
		n += entry->d_name[0] != '.';
	closedir(d);
	return n;
}

static void
add_stat(struct procfs_processes *p, pid_t pid, const char *text)
{
	double hz = (double)sysconf(_SC_CLK_TCK), age_s;
	const char *s = strrchr(text, ')');

	if (s == NULL)
		return;
	p->threads += number_at(s, STAT_THREADS);
	p->cpu_s +=
	    (double)(number_at(s, STAT_USER) + number_at(s, STAT_SYSTEM)) / hz;
	age_s = (double)clock_boot_ms() / 1000 -
		(double)number_at(s, STAT_START) / hz;
	if (p->oldest == 0 || number_at(s, STAT_START) < p->start_ticks) {
		p->oldest = pid;
		p->start_ticks = number_at(s, STAT_START);
		p->age_s = age_s;
	}
}

void
procfs_add_process(struct procfs_processes *p, pid_t pid)
{
	char text[TEXT_SIZE], path[PATH_SIZE];

	read_start(text, process_path(path, pid, "stat"));
	add_stat(p, pid, text);
	read_start(text, process_path(path, pid, "statm"));
	p->resident_bytes +=
	    number_at(text, 1) * (uint64_t)sysconf(_SC_PAGESIZE);
	read_start(text, process_path(path, pid, "io"));
	p->read_calls += number_after(text, "syscr:");
	p->write_calls += number_after(text, "syscw:");
	p->read_bytes += number_after(text, "read_bytes:");
	p->written_bytes += number_after(text, "write_bytes:");
	p->open_files += count_files(process_path(path, pid, "fd"));
}

void
procfs_read_machine(struct procfs_machine *m)
{
	uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
	char text[TEXT_SIZE];
	unsigned int i;

	*m = (struct procfs_machine){
	    .memory_bytes = page * (uint64_t)sysconf(_SC_PHYS_PAGES)};
	read_start(text, "/proc/meminfo");
	m->free_memory_bytes = 1024 * number_after(text, "MemAvailable:");
	if (m->free_memory_bytes == 0)
		m->free_memory_bytes =
		    page * (uint64_t)sysconf(_SC_AVPHYS_PAGES);
	read_start(text, "/proc/stat");
	for (i = CPU_USER; i <= CPU_STEAL; i++)
		m->cpu_ticks += number_at(text, i);
	m->idle_ticks = number_at(text, CPU_IDLE) + number_at(text, CPU_IOWAIT);
	if (getloadavg(m->load, 3) != 3)
		memset(m->load, 0, sizeof(m->load));
}

static void
count_socket(const char *line, struct procfs_port *ports, size_t n)
{
	const char *colon = strchr(find_field(line, SOCKET_LOCAL), ':');
	unsigned long state, port;
	size_t i;

	if (colon == NULL)
		return; /* the heading */
	port = strtoul(colon + 1, NULL, 16);
	state = strtoul(find_field(line, SOCKET_STATE), NULL, 16);
	for (i = 0; i < n; i++) {
		if (ports[i].number != port)
			continue;
		ports[i].listeners += state == TCP_LISTEN;
		ports[i].connections += state == TCP_ESTABLISHED;
	}
}

static void
count_listed(const char *path, struct procfs_port *ports, size_t n)
{
	FILE *f = fopen(path, "re");
	char line[TEXT_SIZE];
	size_t i;

	if (f == NULL)
		return;
	for (i = 0; i < MAX_SOCKETS && fgets(line, sizeof(line), f) != NULL;
	     i++)
		count_socket(line, ports, n);
	fclose(f);
}

void
procfs_count_sockets(struct procfs_port *ports, size_t n)
{
	count_listed("/proc/self/net/tcp", ports, n);
	count_listed("/proc/self/net/tcp6", ports, n);
}
