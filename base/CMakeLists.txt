troupe_module(base
  HEADERS
    alarm.hpp backoff.hpp bytes.hpp check.hpp clock.hpp driver.hpp either.hpp errors.hpp ids.hpp
    blocked_signals.hpp line_writer.hpp log.hpp log_hook.hpp log_tap.hpp log_to_spdlog.hpp
    log_level.hpp mutex.hpp name_hash.hpp outcome.hpp process_death.hpp random.hpp state_store.hpp
    json/base64.hpp json/json.hpp json/json_payload.hpp json/type_text.hpp json/value.hpp
    text/characters.hpp text/output_text.hpp text/percent_encoding.hpp text/suggest.hpp text/time_text.hpp
    histogram.hpp number_map.hpp packed_entries.hpp trace_context.hpp version.hpp
    wire/field_types.hpp wire/ids_wire.hpp wire/message.hpp wire/record.hpp wire/schema.hpp
    wire/former_fields.hpp wire/former_names.hpp wire/listed_fields.hpp wire/losses.hpp wire/field_count.hpp wire/time_wire.hpp wire/wire.hpp transit_budget.hpp
    cluster_release.hpp expiry_list.hpp job_state.hpp queue_mark.hpp thread_name.hpp waiting_list.hpp wake_signal.hpp
    expiry_store.hpp cgroup.hpp log_journal.hpp wire/whole_floats.hpp wire/read_notes.hpp
    wire/enum_names.hpp wire/enum_record.hpp wire/enumerators.hpp
    wire/same_value.hpp text/classic_locale.hpp descriptor.hpp
  SOURCES
    backoff.cpp check.cpp clock.cpp errors.cpp line_writer.cpp log.cpp log_hook.cpp mutex.cpp name_hash.cpp
    packed_entries.cpp queue_mark.cpp state_store.cpp thread_name.cpp transit_budget.cpp wake_signal.cpp
    text/characters.cpp text/output_text.cpp text/suggest.cpp text/time_text.cpp histogram.cpp trace_context.cpp
    wire/enum_names.cpp wire/enum_record.cpp wire/enumerators.cpp
    wire/field_types.cpp wire/struct_codec.cpp
    wire/former_fields.cpp wire/losses.cpp wire/schema.cpp wire/time_wire.cpp wire/wire_reader.cpp wire/wire_writer.cpp
    json/base64.cpp json/type_text.cpp json/value.cpp json/json.cpp json/json_payload.cpp
    cgroup.cpp log_journal.cpp wire/whole_floats.cpp wire/same_value.cpp
  TESTS
    backoff.test.cpp clock.test.cpp cluster_release.test.cpp either.test.cpp errors.test.cpp
    line_writer.test.cpp log.test.cpp log_hook.test.cpp mutex.test.cpp
    number_map.test.cpp packed_entries.test.cpp text/suggest.test.cpp text/time_text.test.cpp
    wire/former_fields.test.cpp wire/former_names.test.cpp
    wire/message.test.cpp wire/record.test.cpp wire/wire.test.cpp
    wire/field_types.test.cpp wire/listed_fields.test.cpp wire/field_count.test.cpp wire/schema.test.cpp wire/time_wire.test.cpp
    queue_mark.test.cpp thread_name.test.cpp transit_budget.test.cpp wake_signal.test.cpp
    cgroup.test.cpp text/characters.test.cpp wire/whole_floats.test.cpp wire/struct_codec.test.cpp
    wire/enum_names.test.cpp wire/enum_record.test.cpp wire/enumerators.test.cpp
    wire/same_value.test.cpp text/classic_locale.test.cpp alarm.test.cpp
  LINKS fmt::fmt Threads::Threads
  PRIVATE_LINKS $<BUILD_INTERFACE:troupe_msgpack> spdlog::spdlog $<BUILD_INTERFACE:troupe_json>
  TEST_LINKS spdlog::spdlog troupe_msgpack)
