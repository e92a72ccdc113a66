"""A file or an object with events is removed in one place, which asks for a permit."""

import re

import source

DESTROYS = r"(?<![\w>.])(?:unlink(?:at)?|remove|rename(?:at2?)?|f?truncate)\(|\bO_TRUNC\b|DB_ARCH_REMOVE|DB_LOG_AUTO_REMOVE"

# Who else makes such a call, and on what.
EXEMPT = {
    "cluster-agent/master_file.c": "the file master",
    "fcgi/worker/main.c": "its socket",
    "launcher/child.c": "a pipe",
    "launcher/config_files.c": "a link",
    "launcher/move/copy.c": "a move's report",
    "launcher/run_lock.c": "its lock",
    "launcher/service_config.c": "the services' settings",
    "launcher/supervisor.c": "sockets",
    "lib/bucket/folder.c": "objects, for bucket_delete() and conditional writes",
    "lib/files/ballast.c": "the ballast",
    "lib/files/external_sort.c": "its scratch file",
    "lib/files/file_system.c": "its probes",
    "lib/files/files.c": "drafts, and files that it has moved",
    "lib/files/key_file.c": "keys",
    "lib/logging/rolling_file.c": "log lines",
    "lib/net/unix_socket.c": "sockets",
    "migrate/history/removals.c": "its scratch file",
    "migrate/numbering/rill_indexes.c": "its scratch file",
    "lib/terminal/output_file.c": "the file that the user has named, and its draft",
    "store/bdb/log_fence.c": "what Berkeley DB would do itself",
    "store/bdb/regions.c": "shared memory",
    "store/bdb/segments/chunk_cache.c": "the note of a failed fetch",
    "store/maintenance/continuous_backup/fetcher.c": "cached chunks of the bucket",
}


def users_of(pattern: str) -> set[str]:
    return {str(path) for path in source.files(".c", folders=source.PROGRAM_FOLDERS)
            if re.search(pattern, source.code(path))}


def test_files_with_events_are_removed_in_one_place() -> None:
    assert users_of(DESTROYS) == {"lib/files/disposal.c", *EXEMPT}


def test_only_the_sweep_deletes_objects() -> None:
    assert users_of(r"[^\n]bucket_delete\(") == {"store/maintenance/continuous_backup/sweep.c"}


def test_whoever_drops_a_timeline_asks_first() -> None:
    droppers = users_of(r"\bexpiry_(drop_\w+|purge)\(") - {"store/maintenance/continuous_backup/expiry.c"}
    assert droppers == users_of(r"[^\n](lineage_permit_drop|retention_permit_purge)\(") != set()
