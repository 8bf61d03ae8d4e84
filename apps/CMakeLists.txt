# The programs. What they share is apps/cli; CLI11 and nlohmann-json are met here alone.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)

add_library(weir_cli STATIC cli/columns.cc cli/data_directory.cc cli/exit_codes.cc cli/input_file.cc cli/iso_time.cc
                            cli/json_text.cc cli/line_reader.cc cli/options.cc cli/output.cc cli/output_topic.cc
                            cli/program.cc cli/progress.cc cli/status_server.cc cli/stop_signal.cc
                            cli/stored_report.cc cli/stream_program.cc cli/terminal.cc cli/topic_reader.cc cli/unsigned_options.cc)
weir_compile_fast(weir_cli)
target_include_directories(weir_cli PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_cli PUBLIC weir::runtime weir::log weir::operators PRIVATE CLI11::CLI11 weir_warnings)

add_executable(weir weir/main.cc weir/app_commands.cc weir/config_commands.cc weir/consume_command.cc
                    weir/dlq_commands.cc weir/group_commands.cc weir/log_commands.cc weir/offset_moves.cc weir/produce_command.cc
                    weir/record_text.cc weir/replay_command.cc
                    weir/serde_text.cc weir/session_commands.cc weir/state_commands.cc weir/topic_commands.cc weir/with_log.cc)
weir_compile_fast(weir)
target_link_libraries(weir PRIVATE weir_cli weir::log weir::state weir::operators CLI11::CLI11
                                   nlohmann_json::nlohmann_json weir_warnings)
target_compile_definitions(weir PRIVATE WEIR_VERSION="${PROJECT_VERSION}")

add_executable(word_count word_count/main.cc word_count/pipeline.cc word_count/text_feeder.cc
                          word_count/word_table.cc word_count/words.cc)
weir_compile_fast(word_count)
target_link_libraries(word_count PRIVATE weir_cli weir::log weir::state weir::operators CLI11::CLI11 weir_warnings)

add_executable(averages averages/main.cc averages/average_table.cc averages/csv_reader.cc averages/pipeline.cc
                        averages/price.cc averages/quote_feeder.cc)
weir_compile_fast(averages)
target_link_libraries(averages PRIVATE weir_cli weir::log weir::state weir::operators CLI11::CLI11 weir_warnings)

add_executable(chat_sessions chat_sessions/main.cc chat_sessions/bot.cc chat_sessions/chat.cc chat_sessions/oracle.cc
                             chat_sessions/talk.cc chat_sessions/trip.cc)
weir_compile_fast(chat_sessions)
target_link_libraries(chat_sessions PRIVATE weir_cli weir::log weir::operators CLI11::CLI11 weir_warnings)

install(TARGETS weir word_count averages chat_sessions)

# The programs of README and docs/operators.md, as a user would write them.
foreach(example count_words chat_bot)
  add_executable(${example} examples/${example}.cc)
  target_link_libraries(${example} PRIVATE weir::log weir::operators weir_warnings)
  weir_compile_fast(${example})
endforeach()
