troupe_module(store
  HEADERS
    commit_thread.hpp group_commit.hpp local_folder.hpp log.hpp log_file.hpp log_sync.hpp
    process_lock.hpp shared_log.hpp state_table.hpp format/progress_mark.hpp
    postgres/postgres_log.hpp postgres/postgres_place.hpp postgres/postgres_table.hpp
    postgres/postgres_finder.hpp postgres/spare_connection.hpp
    postgres/postgres_hosts.hpp postgres/server_choice.hpp postgres/server_history.hpp
    sqlite/sqlite_table.hpp sqlite/sqlite_upgrade.hpp commit_requests.hpp large_saves.hpp
    commit_pace.hpp commit_pipeline.hpp gathered_calls.hpp refused_holders.hpp
  SOURCES
    commit_thread.cpp group_commit.cpp local_folder.cpp log_file.cpp log_sync.cpp process_lock.cpp
    shared_log.cpp
    format/folder_upgrade.cpp format/format.cpp
    postgres/postgres_connection.cpp postgres/postgres_log.cpp postgres/postgres_schema.cpp
    postgres/postgres_finder.cpp postgres/postgres_hosts.cpp postgres/server_choice.cpp
    postgres/server_history.cpp postgres/server_search.cpp
    postgres/postgres_place.cpp postgres/postgres_table.cpp
    sqlite/sqlite_connection.cpp sqlite/sqlite_table.cpp sqlite/sqlite_upgrade.cpp
    sqlite/file_list.cpp sqlite/page_checksums.cpp sqlite/state_file.cpp sqlite/slot_claims.cpp sqlite/state_folder.cpp
    sqlite/gathered_frames.cpp sqlite/state_sweeper.cpp
    format/entry_merger.cpp format/progress_mark.cpp
    copy/folder_export.cpp copy/folder_import.cpp copy/postgres_export.cpp copy/postgres_import.cpp
    commit_requests.cpp large_saves.cpp sqlite/value_rows.cpp sqlite/value_sweeper.cpp
    commit_pace.cpp commit_pipeline.cpp gathered_calls.cpp refused_holders.cpp
    postgres/postgres_pages.cpp postgres/postgres_discards.cpp
    postgres/postgres_marks.cpp sqlite/folder_marks.cpp
    sqlite/state_copier.cpp sqlite/cut_file.cpp
  TESTS
    group_commit.test.cpp log_sync.test.cpp
    process_lock.test.cpp shared_log.test.cpp state_store.test.cpp
    format/format.test.cpp postgres/postgres_log.test.cpp postgres/postgres_schema.test.cpp
    postgres/postgres_table.test.cpp postgres/spare_connection.test.cpp
    postgres/postgres_hosts.test.cpp postgres/server_choice.test.cpp
    postgres/server_history.test.cpp
    sqlite/failed_sync.test.cpp sqlite/recent_heads.test.cpp
    sqlite/folder_model.test.cpp sqlite/sqlite_table.test.cpp sqlite/sqlite_upgrade.test.cpp
    sqlite/state_folder.test.cpp sqlite/state_sweeper.test.cpp copy/folder_export.test.cpp
    sqlite/state_copier.test.cpp sqlite/cut_file.test.cpp
    testing/postgres_server.cpp testing/simulated_store.cpp testing/simulated_table.cpp
    large_saves.test.cpp sqlite/value_sweeper.test.cpp commit_pace.test.cpp
    commit_pipeline.test.cpp due_lookups.test.cpp entry_reads.test.cpp
    postgres/postgres_marks.test.cpp sqlite/folder_marks.test.cpp
    refused_holders.test.cpp sqlite/disk_faults.test.cpp postgres/server_faults.test.cpp
  LINKS troupe::base
  PRIVATE_LINKS troupe_postgres troupe_sqlite
  TEST_LINKS troupe_postgres troupe_sqlite)

if(TARGET store-tests)
  add_test(NAME ${TROUPE_TEST_PREFIX}StoresOnPostgres
    COMMAND store-tests --gtest_filter=Engines/*)
  set_tests_properties(${TROUPE_TEST_PREFIX}StoresOnPostgres PROPERTIES TIMEOUT 120 LABELS long
    ENVIRONMENT TROUPE_POSTGRES=1 SKIP_REGULAR_EXPRESSION "is not installed")
endif()
