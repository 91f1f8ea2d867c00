if(TROUPE_SANITIZE STREQUAL "thread")
  set(TROUPE_TESTS OFF)  # one thread; only the gateway's tests need the program
endif()
troupe_module(cli INTERNAL
  HEADERS
    arguments.hpp context.hpp exit_code.hpp output.hpp problem.hpp run.hpp
    secrets.hpp new/project_files.hpp
    cluster/client_channel.hpp cluster/cluster.hpp
    commands/commands.hpp commands/control.hpp commands/work_text.hpp
    dev/children.hpp dev/dev_command.hpp dev/dev_plan.hpp dev/free_ports.hpp
    payload/duration.hpp payload/json.hpp payload/line_reader.hpp payload/input_options.hpp
    payload/payload_source.hpp payload/yaml.hpp
  SOURCES
    arguments.cpp completion.cpp help.cpp output.cpp problem.cpp run.cpp
    cluster/client_channel.cpp
    commands/actor_commands.cpp commands/cluster_commands.cpp commands/control.cpp
    commands/list_command.cpp
    commands/message_command.cpp commands/state_command.cpp commands/wait_command.cpp
    dev/children.cpp dev/dev_command.cpp dev/dev_plan.cpp dev/free_ports.cpp
    keys/keys_command.cpp
    payload/duration.cpp
    payload/payload_source.cpp payload/yaml.cpp
    payload/exact_json.cpp
    store/export_reader.cpp store/export_writer.cpp
    store/progress_bar.cpp store/store_command.cpp
    commands/ordered_sender.cpp payload/payload_lines.cpp commands/traced_ask.cpp
    commands/top_command.cpp commands/follow_commands.cpp
    new/new_command.cpp commands/work_command.cpp commands/work_text.cpp
    commands/batch_commands.cpp commands/batch_asker.cpp commands/parting_note.cpp
    commands/receiver.cpp commands/submit_command.cpp payload/wire_json.cpp
    commands/ended_list.cpp commands/history_text.cpp commands/pool_command.cpp
    commands/work_advice.cpp commands/work_change.cpp
    commands/work_list.cpp commands/work_show.cpp commands/work_logs.cpp
    commands/pool_failures.cpp
    commands/job_input.cpp commands/results_command.cpp commands/schedule_command.cpp
    commands/schedule_text.cpp commands/start_text.cpp
    witness/run_command.cpp
    payload/cell_parser.cpp payload/input_form.cpp payload/json_splitter.cpp
    payload/payload_reader.cpp payload/row_splitter.cpp payload/table_columns.cpp
    payload/column_sums.cpp payload/text_decoder.cpp
    payload/table_header.cpp
    argument_values.cpp secrets.cpp commands/ledger_command.cpp commands/line_tally.cpp
  TESTS
    arguments.test.cpp completion.test.cpp help.test.cpp output.test.cpp problem.test.cpp
    cluster/client_channel.test.cpp
    commands/commands.test.cpp commands/message_command.test.cpp commands/work.test.cpp
    dev/children.test.cpp dev/dev_command.test.cpp
    keys/keys_command.test.cpp
    payload/json.test.cpp payload/json_payload.test.cpp payload/text.test.cpp
    payload/exact_json.test.cpp testing/fake_cluster.cpp
    new/new_command.test.cpp
    payload/cell_parser.test.cpp payload/json_splitter.test.cpp payload/payload_reader.test.cpp
    payload/row_splitter.test.cpp payload/table_columns.test.cpp payload/text_decoder.test.cpp
    payload/column_sums.test.cpp store/export_writer.test.cpp
    argument_values.test.cpp secrets.test.cpp commands/line_tally.test.cpp
  LINKS troupe::base
  PRIVATE_LINKS troupe::client troupe::registry troupe::store troupe::transport
    nlohmann_json::nlohmann_json CLI11::CLI11 troupe_asio troupe_toml)
include(new/sources.cmake)

add_executable(troupe main.cpp)
target_link_libraries(troupe PRIVATE troupe::cli)
troupe_warnings(troupe)

if(TROUPE_TESTS AND PROJECT_IS_TOP_LEVEL AND NOT TROUPE_SANITIZE)
  add_test(NAME new-project COMMAND ${Python3_EXECUTABLE} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/new/new_project.test.py $<TARGET_FILE:troupe> ${PROJECT_BINARY_DIR})
  set_tests_properties(new-project PROPERTIES LABELS long TIMEOUT 600)
endif()
