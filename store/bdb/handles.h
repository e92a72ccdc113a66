/*
 * handles - the environment from within, for the files in store/bdb.
 *
 * Private to bdb, since it includes <db.h>.
 */
#ifndef STORE_BDB_HANDLES_H
#define STORE_BDB_HANDLES_H

#include <db.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "lib/logging/log.h"
#include "store/bdb/caches/row_cache.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/env.h"
#include "store/bdb/regions.h"
#include "store/bdb/txn.h"

#define ENV_DAMAGE_SLOTS 64

/* The start of the region that is Rill's own.  The undo log follows. */
struct env_shared {
	_Atomic uint64_t segments_epoch; /* see block_reader_invalidate() */
	_Atomic uint64_t truncations;    /* see block_writer_truncate() */
	_Atomic uint64_t failed_read;    /* 1 + its position; 0: none */
	_Atomic uint64_t open_bytes, largest_bytes; /* see disk_space.h */
	_Alignas(64) struct journal_end journal;
	_Alignas(64) struct table_changes changes;
	_Atomic uint64_t found_damage[ENV_DAMAGE_SLOTS]; /* as failed_read */
	atomic_bool has_more_damage;                     /* than fitted there */
};
#define ENV_SHARED_BYTES 4096

/* What all processes have written to the log, at some moment. */
struct env_log_totals {
	uint64_t bytes, flushes;
};

struct env {
	char *dir;
	bool may_reopen;       /* this process has recovered it */
	pthread_rwlock_t pins; /* see env_pin() */
	DB_ENV *handle;
	struct env_tables *tables;
	struct env_shared *shared;
	struct undo_log *undo_log;
	struct row_cache *row_cache;
	struct journal *journal;               /* may be NULL */
	struct snapshot_cache *snapshot_cache; /* may be NULL */
	struct flush_mark *flush_mark;         /* may be NULL */
	_Atomic uint64_t logged_mark;          /* by this process, last */
	txn_propose_f *propose;                /* NULL: the node is alone */
	void *propose_arg;
	atomic_bool is_pipelined; /* as the agent said last */
	bool syncs;               /* a commit waits for the disk */
	atomic_bool panicked;
	atomic_bool is_interrupted; /* see interrupt.h */
	atomic_bool has_failed;     /* the library, in this process */
	bool is_recovering;         /* this process, just now */
	struct log_burst messages;
	struct regions regions;
	struct env_log_totals log_totals; /* at the last env_prepare_log() */
	atomic_uint fault_in;             /* 0: no fault is wanted */
	int fault;
};

/* What an error of the library, a DB_* code or an errno, means in store/. */
enum err env_err(int db_error);

/* For set_errcall() of a database that is opened outside the environment. */
static inline void
log_library_message(const DB_ENV *handle, const char *prefix, const char *text)
{
	(void)handle;
	(void)prefix;
	log_warn("library", "%s", text);
}

/*
 * Keep env_reopen() from closing the handles, or wait until it has opened new
 * ones.  Needed around every use of them in the agent, unless the keeper's logs
 * are held.  Pins may be nested.
 */
void env_pin(struct env *);
void env_unpin(struct env *);

struct env_tables *env_tables_new(void);
void env_tables_free(struct env_tables **);

/* Returns 0, or the library's error. */
int env_tables_open(struct env *, bool create);
void env_tables_close(struct env *);

/*
 * A table's handle.  NULL: a later version added the table, and this store does
 * not have it.
 */
DB *env_table(struct env *, enum table);

#endif
