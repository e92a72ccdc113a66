"""A buffer's failure is never lost: what was made of it would look whole."""

import re

import source

FUNCTION = re.compile(r"^(\w+)\([^;{}]*\)\n\{\n(.*?)^\}", re.M | re.S)
LOCAL = re.compile(r"^\t+struct buf ([^*;]*);", re.M)
NAME = re.compile(r"(\w+)(?:\s*=\s*(?:\{[^}]*\}|[^,{]+))?(?:,\s*|$)")

# What is filled by somebody who returns an error then; or why it is no matter.
TOLD_OTHERWISE = {
    ("fcgi/service/user_indexes.c", "has_existed", "unused"): "own_event_read()",
    ("lib/javascript/conversion.c", "js_to_primitive", "text"): "js_take_string()",
    ("lib/javascript/value.c", "copy_unescaped", "b"): "js_take_string()",
    ("lib/jsonpath/document.c", "jsonpath_load", "text"): "take_string()",
    ("lib/jsonpath/document.c", "load_long_number", "b"): "take_string()",
    ("migrate/sources/lookup.c", "read_by_http", "text"): "ctl_http_call()",
    ("rillctl/commands/find.c", "fetch_by_id", "text"): "fetch_json()",
    ("rillctl/commands/find.c", "fetch_document", "text"): "fetch_json()",
    ("store/index/user/lookup.c", "take_value", "unquoted"): "take_quoted()",
    ("store/read/search/search.c", "probe_tag_keys", "keys"): "tag_keys_read()",
    ("lib/tls/bundle.c", "bundle_read", "bytes"): "read_open_file()",
    ("lib/tls/certificates.c", "certificates_load", "line"): "read_open_file()",
    ("lib/bucket/s3.c", "list_pages", "next"): "the query fails with it",
    ("lib/bucket/s3_client.c", "try_request", "url"): "send_once() fills it, and asks",
    ("store/maintenance/continuous_backup/scrub.c", "find_bad_object", "contents"): "bucket_get() asks",
    ("rillctl/client/stopped_store.c", "pipe_lone_events", "lines"): "files_load()",
    ("store/bdb/write_set.c", "write_set_each_event", "list"): "list_named_ids()",
    ("store/maintenance/export/event_line.c", "event_line_each", "memory"): "event_line_parse()",
    ("store/maintenance/import/overlap.c", "repeat_erasure", "list"): "erasure_find_fields()",
    ("migrate/history/erasures.c", "add_fields", "list"): "erasure_find_fields()",
    ("store/write/erasure.c", "erasure_find_fields", "own"): "tbl_backup_get_fields()",
    ("store/events/field_erasure.c", "field_list_merge", "merged"): "it replaces the caller's",
    ("store/maintenance/one_stream/erased_since.c", "add_listed", "own"): "tbl_backup_all_erasures()",
    ("store/maintenance/repair/erasures.c", "repeat_rows", "records"): "tbl_backup_all_erasures()",
    ("store/bdb/continuous_backup/backup_rows.c", "move_erasures", "row"): "copy_row()",
    ("store/bdb/continuous_backup/backup_rows.c", "tbl_backup_get_fields", "row"): "copy_row()",
    ("fcgi/http/routes/erase.c", "serve_erasure", "lists"): "defaults_copy_personal_fields()",
    ("store/bdb/txn.c", "run_journaled", "rows"): "record_body()",
    ("cluster-agent/jobs/certificate_checks.c", "read_own", "line"): "bundle_read_password()",
    ("launcher/banner.c", "read_chain", "line"): "bundle_read_password()",
    ("cluster-agent/membership/cluster_row.c", "cluster_row_read", "packed"): "tbl_cluster_get()",
    ("cluster-agent/raft/log.c", "copy_first_segment", "data"): "raft_log_read()",
    ("cluster-agent/raft/proposals.c", "add_pending_rows", "data"): "raft_log_read()",
    ("cluster-agent/raft/consensus.c", "list_entries", "data"): "raft_log_read()",
    ("cluster-agent/membership/peers.c", "peers_announce", "old"): "it is only for a swap",
    ("cluster-agent/membership/peers.c", "send_queued", "empty"): "it is only for a swap",
    ("cluster-agent/jobs/scavenge_history.c", "complete_record", "newest"): "own_event_read()",
    ("cluster-agent/jobs/scavenge_history.c", "scavenge_history_close", "link"): "own_event_read()",
    ("fcgi/server/fastcgi/mux.c", "write_out", "empty"): "it is only for a swap",
    ("fcgi/grpc/services/projections.c", "create_projection", "properties"): "print_properties()",
    ("fcgi/grpc/services/projections.c", "update_projection", "properties"): "print_properties()",
    ("fcgi/service/projections/owner.c", "print_for_older_nodes", "text"): "make_string()",
    ("fcgi/service/projections/owner.c", "projection_caller", "text"): "make_string()",
    ("store/maintenance/scavenge_schedule.c", "scavenge_schedule_set", "data"): "own_event_write_json()",
    ("store/maintenance/scavenge_schedule.c", "scavenge_schedule_record", "data"): "own_event_write_json()",
    ("store/maintenance/erasure/erase.c", "submit_items", "data"): "make_record()",
    ("store/maintenance/erasure/erase.c", "submit_next", "data"): "make_record()",
    ("store/maintenance/mend.c", "write_page", "packed"): "block_pack()",
    ("store/maintenance/splice.c", "read_span", "packed"): "segment_file_read()",
    ("store/maintenance/splice.c", "read_span", "records"): "block_unpack()",
    ("store/maintenance/splice.c", "write_records", "repacked"): "block_pack()",
    ("store/bdb/segments/pack_queue.c", "write_block", "room"): "block_pack()",
    ("cluster-agent/jobs/segment_checker.c", "review_damaged", "changed"): "the rest comes next time",
    ("store/accounts/account.c", "account_write", "document"): "own_event_write_json()",
    ("fcgi/service/audit.c", "append_spooled", "data"): "own_event_write_json()",
    ("store/accounts/users.c", "notify", "document"): "own_event_write_json()",
    ("store/accounts/users.c", "write_first_account", "account"): "print_admin()",
    ("lib/config/member.c", "quote", "said"): "a message is cut short",
    ("store/projections/built_in.c", "built_in_read_state", "data"): "own_event_read()",
    ("store/projections/projection.c", "projection_progress", "data"): "own_event_read()",
    ("store/projections/projection.c", "read_any", "data"): "own_event_read()",
    ("store/projections/built_in.c", "built_in_set_query", "data"): "own_event_write_json()",
    ("migrate/default_acl.c", "default_acl_write", "now"): "own_event_read()",
    ("migrate/projections/verify.c", "check_state", "ours"): "parse_state()",
    ("migrate/projections/verify.c", "check_state", "theirs"): "parse_state()",
    ("migrate/groups/parked.c", "add_link", "memory"): "remote_link()",
    ("migrate/groups/parked.c", "migrate_parked_relink", "target"):
        "remote_link()",
    ("migrate/sources/grpc_call.c", "rpc_send", "text"): "ctl_http_call()",
    ("migrate/checkpoint.c", "read_cursor", "data"): "own_event_read()",
    ("migrate/sources/grpc_read.c", "rpc_read_get", "text"): "rpc_read_try()",
    ("lib/tls/local_node.c", "is_in_certificate_file", "line"): "bundle_read_password()",
    ("store/events/tag.c", "tag_list_sort", "sorted"): "it becomes the caller's list",
    ("store/events/tag_rule.c", "read_field", "text"): "its room is checked first",
    ("store/read/content_filter.c", "content_filter_add_tags", "list"): "find_tags()",
    ("store/read/content_filter.c", "match_tags", "list"): "find_tags()",
    ("store/process/writer/submit.c", "ask_master", "request"): "exchange()",
    ("store/process/writer/submit.c", "ask_master", "reply"): "exchange()",
    ("store/process/writer/submit.c", "forward_batch", "request"): "exchange()",
    ("store/process/writer/submit.c", "forward_batch", "reply"): "exchange()",
    ("store/process/writer/submit.c", "ask_for_status", "request"): "exchange()",
    ("store/process/writer/submit.c", "ask_for_status", "reply"): "exchange()",
    ("store/process/writer/writer.c", "new_job", "keys"): "content_keys_find()",
    ("store/process/writer/writer.c", "writer_write", "keys"): "content_keys_find()",
    ("store/bdb/segments/block_writer.c", "read_tail", "value"): "tbl_cursor_seek_into()",
    ("store/bdb/segments/read_ahead.c", "unpack_unclaimed", "packed"): "segment_file_read()",
    ("store/bdb/segments/read_ahead.c", "unpack_unclaimed", "records"): "block_unpack()",
    ("store/bdb/tables/tbl.c", "roll_back_to_snapshot", "old"): "isolation_find()",
    ("store/process/ipc/agent_link.c", "agent_link_propose", "reply"): "read_outcome()",
    ("store/maintenance/backup/backup.c", "look_at_cluster", "packed"): "tbl_cluster_get()",
    ("rillctl/commands/export.c", "count_stand_ins", "memory"): "a line that is not counted keeps the file",
    ("store/maintenance/repair/losses.c", "write_stand_ins", "records"): "encode_stand_in()",
    ("store/maintenance/repair/losses.c", "write_stand_ins", "packed"): "block_pack()",
    ("store/maintenance/repair/install.c", "read_decision", "text"): "files_load()",
    ("store/bdb/salvage/block_salvage.c", "read_offloaded_block", "packed"): "segment_parts_read_block()",
    ("store/bdb/salvage/block_salvage.c", "block_salvage_open_segment", "records"): "take_open_row()",
    ("store/bdb/salvage/block_salvage.c", "block_salvage_log", "file"): "load_pages()",
    ("store/bdb/salvage/block_salvage.c", "scan_whole_file", "bytes"): "load_pages()",
}


def local_buffers():
    """(file, function, name), and whether it is asked if it failed."""
    for path in source.files(".c", folders=source.PROGRAM_FOLDERS):
        for function, text in FUNCTION.findall(source.code(path)):
            for names in LOCAL.findall(text):
                for name in NAME.findall(names):
                    asks = re.compile(
                        rf"\bbuf_((failed|error)\(&{name}\)|fini_part\(&{name},)")
                    yield ((str(path), function, name),
                           asks.search(text) is not None)


def test_whoever_has_a_buffer_asks_whether_it_failed():
    buffers = dict(local_buffers())
    assert len(buffers) > 20
    silent = {where for where, asks in buffers.items() if not asks}
    # Use buf_failed() or buf_error(), or buf_fini_part() for what is a part of an answer.
    assert silent == set(TOLD_OTHERWISE)
