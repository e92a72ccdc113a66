#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "connector/postgres/connect.h"
#include "connector/postgres/model.h"
#include "connector/postgres/table.h"
#include "store/connectors/sql_mapping.h"

static const char *
choose_notices(const struct model *m)
{
	const json_t *types = json_object_get(m->mapping, "types");
	const bool wants_erased =
	    m->table != NULL || json_object_get(types, SQL_ON_ERASED) != NULL ||
	    json_object_get(types, SQL_ON_FIELDS) != NULL;

	if (json_object_get(types, SQL_ON_DELETED) != NULL)
		return wants_erased ? "deleted,erased" : "deleted";
	return wants_erased ? "erased" : NULL;
}

bool
model_init(struct model *m, struct run *r)
{
	*m = (struct model){.mapping = sql_mapping_read(r->settings, r->why)};
	if (json_array_size(json_object_get(m->mapping, "sections")) == 0)
		m->table = table_name(r, true);
	r->notices = choose_notices(m);
	return m->mapping != NULL && connect_to_database(&m->db, r) &&
	       checkpoints_init(&m->checkpoints, &m->db);
}

void
model_fini(struct model *m)
{
	statements_fini(&m->statements);
	checkpoints_fini(&m->checkpoints);
	database_fini(&m->db);
	json_decref(m->mapping);
	free(m->table);
}

int64_t
model_digest(const struct model *m)
{
	static const char *const keys[] = {"sql", "reducer:mappings", "table",
	    "transformer:enabled", "transformer:function",
	    "subscription:filter:scope", "subscription:filter:filterType",
	    "subscription:filter:expression", NULL};
	const char *const *key;
	uint64_t digest = 0;

	for (key = keys; *key != NULL; key++)
		digest = digest * 31 + slice_hash(slice_str(setting_text(
					   m->db.run->settings, *key)));
	return (int64_t)(digest >> 1);
}

bool
model_prepare(struct model *m)
{
	statements_fini(&m->statements);
	if (!database_run(&m->db, "SAVEPOINT sections"))
		return false;
	if (m->table != NULL
		? table_check(&m->db, m->table)
		: statements_init(&m->statements, &m->db, m->mapping))
		return database_run(&m->db, "RELEASE sections");
	database_undo(&m->db, "sections");
	return false;
}

size_t
model_write(struct model *m, struct record *records, size_t n,
    struct statements_log *log)
{
	return m->table != NULL
		   ? table_write(&m->db, m->table, records, n)
		   : statements_write(&m->statements, records, n, log);
}

/* The store's checkpoint also knows how far the filter has passed events. */
void
model_resume(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	struct checkpoint *c = &r->checkpoint;

	m->row.last = row->last;
	if (row->run == r->number &&
	    strcmp(c->last_id, row->last.last_id) == 0 &&
	    c->position >= row->last.position &&
	    (*c->last_id == '\0' || c->last == row->last.last))
		return;
	*c = row->last;
	r->unreported++; /* or the lag would stay until the next event */
}

void
model_begin_at(struct model *m, int64_t position)
{
	m->row.last =
	    (struct checkpoint){.position = position, .last = position};
	m->db.run->checkpoint = m->row.last;
	m->db.run->unreported++;
}
