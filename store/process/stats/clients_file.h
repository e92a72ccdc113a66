/*
 * clients_file - what clients.h and clients_list.h share: the mapped file.
 *
 * It has a part for each process, and a part has rows.  A row is a struct, word
 * by word, behind its version.  That is odd while there is nothing, or not all
 * of it; so who reads a row needs no lock, and nobody waits for him.
 */
#ifndef STORE_PROCESS_STATS_CLIENTS_FILE_H
#define STORE_PROCESS_STATS_CLIENTS_FILE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/process/stats/clients.h"

#define CLIENTS_WORDS(type) (sizeof(type) / sizeof(uint64_t))

/* Where a member of 8 bytes stands in a row, to be changed by itself. */
#define CLIENTS_WORD(type, member) \
	(1 + offsetof(type, member) / sizeof(uint64_t))

struct clients_part {
	_Atomic uint64_t nclients, ncalls; /* rows that were ever filled */
	_Atomic uint64_t
	    clients[CLIENTS_MAX][1 + CLIENTS_WORDS(struct clients_client)];
	_Atomic uint64_t
	    calls[CLIENTS_MAX_CALLS][1 + CLIENTS_WORDS(struct clients_call)];
};

/*
 * Take a part that no process has.  *fd has its locks, and both are the
 * caller's to give back.  ERR_BUSY: there is none; ERR_IO: errno says why.
 */
enum err clients_file_claim(struct clients_part **, int *fd, const char *dir);
void clients_file_release(struct clients_part **, int *fd);

/*
 * Called for the part of each live process, until it returns an error.
 * Without a file there is none.  ERR_IO: errno says why.
 */
typedef enum err clients_part_f(void *arg, struct clients_part *);
enum err clients_file_walk(const char *dir, clients_part_f *, void *arg);

/* As struct clients_call has it. */
uint64_t clients_group_hash(struct slice stream, struct slice group);

/* One thread at a time may call these two for a row. */
void clients_row_fill(_Atomic uint64_t *row, const void *from, size_t nwords);
void clients_row_empty(_Atomic uint64_t *row);

/* False: there is nothing. */
bool clients_row_read(void *to, _Atomic uint64_t *row, size_t nwords);

#endif
