// Chats of travellers with a bot: thousands of sessions share a few partitions, each handled
// strictly in order, with failures that are tried again and messages that end as dead letters.
#include "apps/lib/cli/program.h"
#include "apps/lib/cli/status_server.h"
#include "apps/samples/chat_sessions/talk.h"

#include <CLI/CLI.hpp>

namespace weir::chat_sessions {
namespace {

int run(int argc, char** argv) {
  TalkOptions options;
  CLI::App app(
      "Simulates travellers chatting with a booking bot and verifies the order of each session",
      "chat_sessions");
  cli::add_common_options(app, options.common);
  cli::add_listen_options(app, options.common);
  app.set_version_flag("--version", "chat_sessions " WEIR_VERSION);
  const auto probability = CLI::Range(0.0, 1.0).description("");
  app.add_option("--sessions", options.sessions, "Number of sessions")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{10'000'000}).description(""))
      ->capture_default_str();
  app.add_option("--messages", options.messages, "Total number of messages")->capture_default_str();
  app.add_option("--fail-rate", options.fail_rate,
                 "Probability that an attempt fails as if a service were down, 0 to 1")
      ->check(probability)
      ->capture_default_str();
  app.add_option("--nonsense-rate", options.nonsense,
                 "Probability of an invalid message, which is dead-lettered, 0 to 1")
      ->check(probability)
      ->capture_default_str();
  app.add_option("--back-off-ms", options.back_off_ms, "Initial retry backoff; doubles each time")
      ->check(CLI::Range(std::uint64_t{0}, std::uint64_t{60'000}).description(""))
      ->capture_default_str();
  app.add_option("--attempts", options.attempts_max, "Attempts before a message is dead-lettered")
      ->check(CLI::Range(std::uint32_t{1}, std::uint32_t{1'000}).description(""))
      ->capture_default_str();
  app.add_option("--seed", options.seed, "Random seed")->capture_default_str();
  app.add_option("--rate", options.rate, "Messages sent per second; 0 is unlimited")
      ->capture_default_str();
  app.add_option("--partitions", options.partitions, "Number of partitions for new topics")
      ->check(CLI::Range(1, 10'000).description(""))
      ->capture_default_str();
  app.add_option("--workers", options.workers, "Threads that run handlers")
      ->check(CLI::Range(std::uint32_t{1}, std::uint32_t{256}).description(""))
      ->capture_default_str();
  app.add_option("--workers-max", options.workers_max,
                 "Threads to which the pool grows while handlers block")
      ->check(CLI::Range(std::uint32_t{1}, std::uint32_t{4096}).description(""))
      ->capture_default_str();
  app.add_option("--memory-max-bytes", options.memory_max_bytes,
                 "weir.memory.max.bytes: memory budget of the process; 0 selects the default")
      ->check(CLI::Range(std::int64_t{0}, std::int64_t{INT64_MAX}).description(""));
  app.add_option("--topic", options.topic,
                 "Input topic; answers go to TOPIC.answers and failed messages to TOPIC.dlq")
      ->capture_default_str();
  app.add_option("--group", options.group, "Consumer group of the bot")->capture_default_str();
  app.add_option("--guarantee", options.guarantee,
                 "processing.guarantee: at_least_once or exactly_once_v2 (no duplicate answers)")
      ->check(CLI::IsMember({"at_least_once", "exactly_once_v2"}).description(""))
      ->capture_default_str();
  cli::add_http_option(app, options.http);
  cli::add_console_options(app, options.console);
  app.add_flag("--quarantine", options.is_quarantined,
               "After a session's first dead-letter record, dead-letter its later messages too");
  app.footer(
      "A stopped run resumes when it is restarted with the same seed, sessions and rates.\n"
      "Ctrl-C waits for running handlers, commits and verifies the results so far.\n"
      "The exit code is 1 if a message was reordered, or neither answered nor dead-lettered.\n"
      "Examples:\n  chat_sessions\n"
      "  chat_sessions --sessions 10 --messages 50000 --fail-rate 0.1 --back-off-ms 1\n"
      "  chat_sessions --rate 500 --http 8080; meanwhile: weir session list\n"
      "  chat_sessions --nonsense-rate 0.01 --messages 10000; weir dlq list chat.dlq");
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  return talk(options);
}

}  // namespace
}  // namespace weir::chat_sessions

int main(int argc, char** argv) {
  return weir::cli::run_program("chat_sessions", argc, argv, weir::chat_sessions::run);
}
