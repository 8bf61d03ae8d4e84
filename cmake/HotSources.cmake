# The source files that are compiled at -O2 (cmake/Optimization.cmake), as patterns of their paths. Add a file when a
# profile of a benchmark shows it.

# Without these, even the tests would take longer than their build saves.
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
  "^operators/(task|aggregate|window|calendar|join|changes)/" "^operators/upgrade/(placement_|key_)"
  "^operators/app/(input_scheduler|misplaced_keys|task_inputs|worker)"
  "^operators/session/(session_(effects|rows|store|turns|types|worker)|family_source|pending_effects|output_)"
  "^apps/samples/word_count/"
  "^apps/lib/cli/(backfill|readable_json|sorted_rows|write_order)" "^apps/lib/input/(json/|[a-z_]+\\.cc)"
  "^apps/lib/main/(csv_format|result_|record_|row_decoder|run_files|sorted_input|spool)"
  "^apps/lib/main/(history_log|ordered_run|output_comparison|plain_records|time_cut|transient_)"
  "^apps/examples/(count_words|price_bars|rises|temperatures)"
  "^apps/lib/import/(core/(fenced|topic)_writer|postgres/(ch|replication_|row_|slot_reader|value_))"
  "^apps/weir/(line_parser|named_fields|produce_command)"
  "^apps/samples/averages/(pipeline|price|quote_|row_parser|window_pipeline)"
  "^bench/"
  "/(host_owned|system_clock|rocksdb_store|topic_serde|partitioned_rows|read_only_store|store_reader|result_view)\\.")

set(weir_cold_exceptions
  "^(log|operators|apps)/.*_(options|settings|config|plan|planner|status|status_json|snapshot_json|pages)\\.cc$"
  "^bench/(main|report|runner)")

if(weir_is_local)
  list(APPEND weir_hot_sources "^runtime/testing/memory_" "^tests/crash/support/.*ledger")
  list(APPEND weir_cold_exceptions "^apps/(samples/)?[a-z_]+/(local/)?main\\.cc$")
else()
  # The rest of what runs for each record, batch or commit of some program.
  list(APPEND weir_hot_sources
    "^runtime/(exec|io)/" "^log/format/protocol/requests" "^state/(serde|rocksdb|avro)/"
    "^operators/(commit|session)/" "^apps/samples/nexmark/" "^apps/parquet/" "^apps/lib/input/(text|parquet)/"
    "^apps/lib/export/core/(cell_text|decoded_batch|delivery|field_converter)"
    "^apps/lib/export/(files/([a-z_]+_encoder|member_columns)|postgres/(copy_cell|row_mapper|staging_table))"
    "^apps/weir/(consume_|record_text)")
endif()
