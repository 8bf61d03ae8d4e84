# How much each source file is optimized when files are compiled in groups (docs/adr/0008).
#
#                              hot    warm   cold
#   Release, RelWithDebInfo    -O2    -O1    -Og     With g++, -O1 takes about 0.7 and -Og 0.6 of the time of -O2.
#   Local                      -O2    -O0    -O0     With clang, -O1 takes almost as long as -O2.
#
# A file that neither list matches is warm.

# Runs for every record, batch or request.
set(weir_hot_sources
  "^runtime/(base|lane)/"
  "^log/format/(record/|protocol/(wire|frame))"
  "^log/storage/(wal/write_ahead_log|wal/wal_f(ormat|ramer)|compaction/(batch_|offset_map))"
  "^log/storage/(segment/(batch_|segment\\.|segment_lookup)|partition/(local_partition(_read|_flush)?\\.|batch_|tail_))"
  "^log/client/common/(batch_accumulator|consumer\\.|producer_core|record_router|round_writer|sink_producer|topic_part)"
  "^log/client/(embedded/(embedded_(producer|sink|source)|producer\\.|sender)|kafka/(fetcher|kafka_s|partition_buffer))"
  "^log/server/broker/(connection|consumer_read|fetch_|produce_handler|router|wait_list)"
  "^log/server/socket/(connection\\.|event_loop|frame_buffer|response_queue|socket_stream|tcp_transport)"
  "^log/cluster/replica/(fetch|leader_state|replica\\.)"
  "^state/(store|timed|spill)/" "^state/serde/(field_codec|json_|list_serde|packed_row|scaled_number|serde\\.)"
  "^state/schemas/json_schema_(node|pattern\\.|validator)"
  "^state/avro/(binary|plan|shape_reader|shape_writer|value)"
  "^operators/(task|window|calendar|join|changes)/" "^operators/upgrade/(placement_|key_)"
  "^operators/app/(input_scheduler|misplaced_keys|task_inputs|worker)"
  "^operators/session/(session_(effects|rows|store|turns|types|worker)|family_source|pending_effects|output_)"
  "^apps/(nexmark/.*_queries|word_count/)"
  "^apps/cli/(backfill|readable_json|sorted_rows|write_order)" "^apps/lib/input/(json/|[a-z_]+\\.cc)"
  "^apps/lib/main/(csv_results|result_|record_|row_decoder|run_files|sorted_input|spool)"
  "^apps/lib/main/(history_log|ordered_run|output_comparison|plain_records|time_cut|transient_)"
  "^apps/examples/(count_words|price_bars|rises|temperatures)"
  "^apps/lib/import/(core/(fenced|topic)_writer|postgres/(ch|replication_|row_|slot_reader|value_))"
  "^apps/weir/(line_parser|named_fields|produce_command)"
  "^apps/averages/(pipeline|price|quote_|row_parser|window_pipeline)"
  "^bench/")
if(weir_is_local)
  # These are fast enough at -O1, but not at -O0.
  list(APPEND weir_hot_sources
    "/(host_owned|system_clock|rocksdb_store|topic_serde|partitioned_rows|read_only_store|store_reader|result_view)\\."
    "^runtime/testing/memory_" "^tests/crash/support/.*ledger")
endif()

# Options, planning, administration, reports and messages. These patterns take precedence.
set(weir_cold_sources
  "^(log|operators|apps)/.*_(options|settings|config|plan|planner|status|status_json|snapshot_json|pages)\\.cc$"
  "^apps/[a-z_]+/(local/)?main\\.cc$" "^bench/(main|report|runner)" "^apps/console_demo/"
  "^apps/examples/(avro_orders|cafe|chat_bot|doors|first_visits|quoted_trades|sales|webhooks)"
  "^apps/lib/(console|registry)/" "^apps/lib/report/(app|cluster_|dead_|diagnos|finding|group_|log_|offset_|session_|topic_)"
  "^apps/cli/(console_|duration_option|options|log_handle|properties_file|status_server|stored_report|stream_program)"
  "^apps/weir/(define_|completion|.*command_line|.*_commands|cluster_|(console|export|import|serve|topic_(delete|grow))_command)"
  "^log/(backup/|server/(admin|shared)/|format/metadata/|inspect/dump/)"
  "^log/server/broker/(acl_handler|api_versions|config_|(backup|cluster|feature|log_dir|quota|reassignment|scram)_handler)"
  "^log/server/security/(certificate_subject|principal_mapper|user_)"
  "^log/directory/(directory_(inventory|layout|owner|recovery)|local_controller|metadata_(log|store)|topic_|tiering_)"
  "^log/client/(embedded/(embedded_admin|log_repair)|kafka/(kafka_admin|topic_catalog))"
  "^operators/(plan/|instances/(group_view|peers|store_pool)|upgrade/(accepted|changelog|companion|downgrade|input_))"
  "^operators/upgrade/(migration_|offset_handover|plan_|state_migrator)"
  "^operators/app/(app\\.|application_state|frontier_check|internal_topic_manager|take_snapshot|.*_warnings)"
  "^state/(registry/|schemas/(.*_compatibility|json_schema_(bundle|containers|keywords|meta|pattern_syntax|resources|values)|protobuf_(file|imports)|registry_json))"
  "^state/avro/schema_(parser|text)")
if(weir_is_local)
  list(APPEND weir_cold_sources "^apps/nexmark/")  # only a benchmark needs it to be fast
endif()

# weir_matches_any(VARIABLE TEXT PATTERN...). One expression would not do, because CMake allows it only nine groups.
function(weir_matches_any variable text)
  set(${variable} FALSE PARENT_SCOPE)
  foreach(pattern IN LISTS ARGN)
    if(text MATCHES "${pattern}")
      set(${variable} TRUE PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# weir_temperature_of(VARIABLE SOURCE): hot, warm or cold. SOURCE is relative to the project's root.
function(weir_temperature_of variable source)
  weir_matches_any(is_hot ${source} ${weir_hot_sources})
  weir_matches_any(is_cold ${source} ${weir_cold_sources})
  if(weir_is_local AND is_cold)
    set(${variable} warm PARENT_SCOPE)  # the same level, so they share groups
  elseif(is_cold)
    set(${variable} cold PARENT_SCOPE)
  elseif(is_hot)
    set(${variable} hot PARENT_SCOPE)
  else()
    set(${variable} warm PARENT_SCOPE)
  endif()
endfunction()

# Weir chooses its own levels unless a parent project has chosen one. A debug build would only get more groups, each of
# which costs time.
string(TOUPPER "${CMAKE_BUILD_TYPE}" weir_build_type)
set(weir_chooses_levels FALSE)
if(NOT CMAKE_CONFIGURATION_TYPES AND weir_build_type MATCHES "^(RELEASE|RELWITHDEBINFO)?$")
  set(weir_chooses_levels TRUE)
endif()
if(NOT PROJECT_IS_TOP_LEVEL)
  include(ChosenOptimization)
  weir_report_missing_build_type()
  weir_has_explicit_level(weir_parent_has_level)
  if(weir_parent_has_level)
    set(weir_chooses_levels FALSE)
  elseif(weir_chooses_levels)
    add_compile_options(-O2)
  endif()
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    add_compile_definitions(NDEBUG)
  endif()
endif()

if(weir_is_local)
  set(weir_has_temperatures TRUE)
  set(weir_hot_options -O2)
elseif(weir_chooses_levels AND WEIR_GROUP_FILES)
  set(weir_has_temperatures TRUE)
  # These levels can share the precompiled header with -O2; -O0 cannot. Below -O2, g++'s warning is often wrong.
  set(weir_warm_options -O1 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  set(weir_cold_options -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  # On x86, -O2 implies these options, and g++ 14 refuses the precompiled header if they differ.
  include(CheckCXXCompilerFlag)
  check_cxx_compiler_flag(-munroll-only-small-loops WEIR_HAS_SMALL_LOOP_UNROLLING)
  if(WEIR_HAS_SMALL_LOOP_UNROLLING)
    list(APPEND weir_warm_options -munroll-only-small-loops -mvzeroupper)
    list(APPEND weir_cold_options -munroll-only-small-loops -mvzeroupper)
  endif()
endif()
